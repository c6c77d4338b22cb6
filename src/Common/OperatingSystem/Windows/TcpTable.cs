using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;

namespace Ccr.Os;

/// <summary>The TCP connections of this machine, each with its process.</summary>
[SupportedOSPlatform("windows")]
internal static class TcpTable
{
    private const int ConnectionsWithProcess = 4, TooSmall = 122, OctetsAtFirst = 64 << 10;
    private const int Established = 5, CloseWait = 8; // the two states of FIN-WAIT lie between them
    private const int AttemptsMax = 100, RetryMs = 20;

    // MIB_TCPROW_OWNER_PID and MIB_TCP6ROW_OWNER_PID; both end with the process.
    private static readonly Row Version4 = new(Octets: 24, State: 0, Bound: 4, Connected: 12, PortBehind: 4);
    private static readonly Row Version6 = new(Octets: 56, State: 48, Bound: 0, Connected: 24, PortBehind: 20);

    /// <inheritdoc cref="SocketOwner.Ask"/>
    internal static SocketOwner? Find(IPEndPoint bound, IPEndPoint connected)
    {
        for (int attempt = 1; ; attempt++)
        {
            SocketOwner? owner = Find(bound, connected, out bool lacksProcess);
            if (owner is not null || !lacksProcess || attempt == AttemptsMax)
            {
                return owner;
            }

            Thread.Sleep(RetryMs); // Wine names a new connection's process only once that has used the socket
        }
    }

    private static SocketOwner? Find(IPEndPoint bound, IPEndPoint connected, out bool lacksProcess)
    {
        lacksProcess = false;
        Row form = bound.AddressFamily == AddressFamily.InterNetwork ? Version4 : Version6;
        byte[] table = Read(bound.AddressFamily);
        for (int i = 0; i < BitConverter.ToInt32(table); i++)
        {
            ReadOnlySpan<byte> row = table.AsSpan(sizeof(int) + (i * form.Octets), form.Octets);
            int state = BitConverter.ToInt32(row[form.State..]), process = BitConverter.ToInt32(row[^sizeof(int)..]);
            if (state is < Established or > CloseWait
                || !Is(row[form.Bound..], form, bound) || !Is(row[form.Connected..], form, connected))
            {
                continue;
            }

            lacksProcess |= state == Established && process == 0;
            if (WindowsUser.OfProcess(process) is { } user)
            {
                return new SocketOwner(user.Id, SocketOwner.Established, IsHeld: true, user.Groups);
            }
        }

        return null;
    }

    private static bool Is(ReadOnlySpan<byte> end, Row form, IPEndPoint address) =>
        BinaryPrimitives.ReadUInt16BigEndian(end[form.PortBehind..]) == address.Port
        && end.StartsWith(address.Address.GetAddressBytes());

    /// <summary>The number of rows, then the rows; none where the system does not tell.</summary>
    private static byte[] Read(AddressFamily family)
    {
        for (int octets = OctetsAtFirst; ; octets *= 2)
        {
            byte[] table = new byte[octets];
            int error = Win32.GetExtendedTcpTable(table, ref octets, 0, (int)family, ConnectionsWithProcess, 0);
            if (error != TooSmall)
            {
                return error == 0 ? table : new byte[sizeof(int)];
            }
        }
    }

    private sealed record Row(int Octets, int State, int Bound, int Connected, int PortBehind);
}
