using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// What the launcher hands over of a part's network (jacket/launcher/parts_link.c). The network lasts as long as this
/// does, also after its last process.
/// </summary>
internal sealed class LocalNetwork : IDisposable
{
    private const int FrameOctetsMost = 1 << 16;

    private readonly Socket _packets;
    private readonly FileStream[] _tables;
    private readonly byte[] _in = new byte[FrameOctetsMost];
    private readonly byte[] _out = [.. Ethernet, .. new byte[FrameOctetsMost]];

    private LocalNetwork(ReadOnlySpan<int> given)
    {
        _packets = new Socket(new SafeSocketHandle(given[0], ownsHandle: true)) { Blocking = false };
        _tables = Array.ConvertAll(
            given[1..].ToArray(), table => new FileStream(new SafeFileHandle(table, true), FileAccess.Read, 0));
    }

    /// <summary>To the hardware address that all parts have, from it, and of IPv4.</summary>
    private static ReadOnlySpan<byte> Ethernet => [2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 1, 8, 0];

    /// <summary>True while another part has not got the end of a connection that was closed here.</summary>
    internal bool IsClosing => _tables.Any(table =>
    {
        table.Position = 0;
        using StreamReader reader = new(table, leaveOpen: true);
        return reader.ReadToEnd().Split('\n').Any(PartsNetwork.IsClosing);
    });

    /// <summary>Waits for the launcher's message.</summary>
    internal static async Task<LocalNetwork> ReceiveAsync(Socket mailbox, CancellationToken cancellation)
    {
        await mailbox.ReceiveAsync(new byte[1], SocketFlags.Peek, cancellation).ConfigureAwait(false);
        return Receive(mailbox);
    }

    /// <summary>Ends when there is a packet to be taken.</summary>
    internal async Task WaitAsync(Memory<byte> octet, CancellationToken cancellation) =>
        await _packets.ReceiveAsync(octet, SocketFlags.Peek, cancellation).ConfigureAwait(false);

    /// <summary>The next packet for another part, valid until the next call; empty: there is none.</summary>
    internal ReadOnlyMemory<byte> Take() =>
        _packets.Receive(_in.AsSpan(), SocketFlags.None, out _) is var octets && octets > Ethernet.Length
            ? _in.AsMemory(Ethernet.Length..octets)
            : default;

    /// <summary>When this returns, the kernel has given it to its socket. For one caller at a time.</summary>
    internal void Deliver(ReadOnlySpan<byte> packet)
    {
        if (packet.TryCopyTo(_out.AsSpan(Ethernet.Length)))
        {
            _packets.Send(_out.AsSpan(0, Ethernet.Length + packet.Length), SocketFlags.None, out _);
        }
    }

    public void Dispose()
    {
        _packets.Dispose();
        Array.ForEach(_tables, table => table.Dispose());
    }

    private static unsafe LocalNetwork Receive(Socket mailbox)
    {
        const int CloseOnExec = 0x40000000, HeadInts = 4, ControlInts = HeadInts + 4;
        int* control = stackalloc int[ControlInts]; // struct cmsghdr, which begins with its length, and descriptors
        Libc.SocketMessage message = new(0, 0, 0, 0, (nint)control, ControlInts * sizeof(int), 0);
        return Libc.recvmsg(mailbox.SafeHandle, ref message, CloseOnExec) >= 0 && message.ControlOctets > 0
            ? new LocalNetwork(new ReadOnlySpan<int>(control + HeadInts, (control[0] / sizeof(int)) - HeadInts))
            : throw new IOException("The launcher has handed over no network.");
    }
}
