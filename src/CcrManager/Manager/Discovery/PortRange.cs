using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// The setting Ccr:Ports. A replica's own manager prefers the first port, and forwarded requests the second. The others
/// are for the slots that it takes over.
/// </summary>
internal sealed class PortRange
{
    public const int OfManager = 0, OfForwarding = 1;

    private const int Fixed = 2;

    private readonly int _first, _count;
    private int _turn = -1;

    private PortRange(int first, int last) => (_first, _count) = (first, last - first + 1);

    /// <exception cref="IOException">The text is no range, or the range is too small.</exception>
    public static PortRange Parse(string text) =>
        text.Split(['-', '–'], StringSplitOptions.TrimEntries) is [string from, string to]
        && ushort.TryParse(from, NumberStyles.None, CultureInfo.InvariantCulture, out ushort first)
        && ushort.TryParse(to, NumberStyles.None, CultureInfo.InvariantCulture, out ushort last)
        && first > 0 && last - first >= Fixed
            ? new PortRange(first, last)
            : throw new IOException(
                $"Ccr:Ports is '{Protocol.Printable.Of(text)}'. Write a range of at least {Fixed + 1} ports, such as "
                + "7400-7419.");

    /// <summary>
    /// Returns a port that is free now. The ports other than the preferred ones are tried round-robin, so two callers
    /// get different ports.
    /// </summary>
    /// <param name="address">The address to listen on.</param>
    /// <param name="preferred">One of the constants, or null.</param>
    /// <exception cref="IOException">All ports are in use.</exception>
    public int Take(IPAddress address, int? preferred)
    {
        if (preferred is { } offset && IsFree(address, _first + offset))
        {
            return _first + offset;
        }

        for (int tried = Fixed; tried < _count; tried++)
        {
            int port = _first + Fixed + (int)((uint)Interlocked.Increment(ref _turn) % (_count - Fixed));
            if (IsFree(address, port))
            {
                return port;
            }
        }

        throw new IOException($"No port from {_first} to {_first + _count - 1} is free. Give Ccr:Ports more.");
    }

    private static bool IsFree(IPAddress address, int port)
    {
        using Socket probe = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(new IPEndPoint(address, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
