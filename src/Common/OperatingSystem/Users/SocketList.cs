using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>
/// Looks for a TCP socket in the kernel's list of all of them (/proc/net/tcp and tcp6, see proc(5)): for systems where
/// <see cref="SocketDiagnosis"/> is not allowed. It takes the longer the more sockets there are.
/// </summary>
internal static class SocketList
{
    private const int BoundAt = 1, ConnectedAt = 2, StateAt = 3, UserAt = 7, InodeAt = 9;

    /// <inheritdoc cref="SocketOwner.Ask"/>
    internal static SocketOwner? Find(IPEndPoint bound, IPEndPoint connected) =>
        // A program may reach 127.0.0.1 through a socket of IPv6 as well.
        Find("/proc/self/net/tcp", Written(bound, bound.Address), Written(connected, connected.Address))
        ?? Find(
            "/proc/self/net/tcp6", Written(bound, bound.Address.MapToIPv6()),
            Written(connected, connected.Address.MapToIPv6()));

    private static SocketOwner? Find(string list, string bound, string connected)
    {
        try
        {
            foreach (string line in File.ReadLines(list))
            {
                if (!line.Contains(bound, StringComparison.Ordinal))
                {
                    continue;
                }

                string[] fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                if (fields.Length > InodeAt && fields[BoundAt] == bound && fields[ConnectedAt] == connected)
                {
                    return new SocketOwner(
                        (int)uint.Parse(fields[UserAt], CultureInfo.InvariantCulture),
                        int.Parse(fields[StateAt], NumberStyles.HexNumber, CultureInfo.InvariantCulture),
                        IsHeld: fields[InodeAt] != "0");
                }
            }
        }
        catch (Exception hidden) when (hidden is IOException or UnauthorizedAccessException or FormatException)
        {
            // The same as if it did not stand there.
        }

        return null;
    }

    /// <summary>As the list has it: each four octets of the address as one number of this processor.</summary>
    private static string Written(IPEndPoint place, IPAddress address)
    {
        ReadOnlySpan<uint> words = MemoryMarshal.Cast<byte, uint>(address.GetAddressBytes());
        string text = "";
        foreach (uint word in words)
        {
            text += word.ToString("X8", CultureInfo.InvariantCulture);
        }

        return $"{text}:{place.Port:X4}";
    }
}
