using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>What has become of the program's end of a connection.</summary>
internal enum EndKind : long
{
    /// <summary>There is none, and the door's end has not heard of that.</summary>
    Unknown,

    /// <summary>The program has not accepted it.</summary>
    Waiting,

    Open,

    /// <summary>The program holds it, and writes no more.</summary>
    Shut,

    Closed,
}

/// <summary>The program's end of a connection, as the kernel has counted: SYN and FIN are one each.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct EndState(EndKind Kind, long Read, long Written);

/// <summary>
/// The way to the process that stands in a group's own network (jacket/launcher/network.h). For one caller at a time.
/// Every call throws a <see cref="NetworkGoneException"/> when the group has ended. None has a time limit: a
/// late answer would be taken for that to the next question.
/// </summary>
internal sealed class Porter : IDisposable
{
    private const int EndsMost = 256;
    private const int HeadOctets = 8;
    private const int EndPointOctets = 20;

    private readonly Socket _socket;

    private Porter(Socket socket) => _socket = socket;

    private enum Verb
    {
        SocketFor = 1,
        Look = 2,
        Go = 3,
    }

    /// <summary>Null: the group has no network now.</summary>
    internal static Porter? TryReach(GroupFolder folder)
    {
        if (!File.Exists(folder.NetworkSocket))
        {
            return null;
        }

        Socket socket = new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(folder.NetworkSocket));
            return new Porter(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>A TCP socket of the group's network.</summary>
    internal PlainSocket SocketFor(AddressFamily family)
    {
        Ask(Verb.SocketFor, PlainSocket.NumberOf(family));
        return new PlainSocket(ReceiveDescriptor());
    }

    /// <summary>The program's ends of connections, each named by its own address and the other end's.</summary>
    internal IEnumerable<EndState> Look(IEnumerable<(IPEndPoint Own, IPEndPoint Door)> ends) =>
        ends.Chunk(EndsMost).SelectMany(LookAtSome);

    /// <summary>The program may start.</summary>
    internal void Go()
    {
        Ask(Verb.Go, 0);
        Receive(stackalloc byte[sizeof(int)]);
    }

    public void Dispose() => _socket.Dispose();

    private static void Put(Span<byte> to, IPEndPoint end)
    {
        end.Address.MapToIPv6().TryWriteBytes(to, out int octets);
        BinaryPrimitives.WriteUInt16BigEndian(to[octets..], (ushort)end.Port);
    }

    private EndState[] LookAtSome((IPEndPoint Own, IPEndPoint Door)[] ends)
    {
        byte[] asked = new byte[ends.Length * 2 * EndPointOctets];
        for (int i = 0; i < ends.Length; i++)
        {
            Put(asked.AsSpan(2 * i * EndPointOctets), ends[i].Own);
            Put(asked.AsSpan(((2 * i) + 1) * EndPointOctets), ends[i].Door);
        }

        Ask(Verb.Look, ends.Length, asked);
        byte[] answer = new byte[HeadOctets + (ends.Length * Marshal.SizeOf<EndState>())];
        Receive(answer);
        return MemoryMarshal.Cast<byte, EndState>(answer.AsSpan(HeadOctets)).ToArray();
    }

    private void Ask(Verb verb, int value, ReadOnlySpan<byte> more = default)
    {
        byte[] request = [.. MemoryMarshal.AsBytes<int>([(int)verb, value]), .. more];
        if (_socket.Send(request, SocketFlags.None, out _) != request.Length)
        {
            throw new NetworkGoneException();
        }
    }

    private void Receive(Span<byte> answer)
    {
        if (_socket.Receive(answer, SocketFlags.None, out _) != answer.Length)
        {
            throw new NetworkGoneException();
        }
    }

    private unsafe SafeFileHandle ReceiveDescriptor()
    {
        const int CloseOnExec = 0x40000000;
        const int TooManyOpen = 24;
        int error = 0;
        nint* part = stackalloc nint[] { (nint)(&error), sizeof(int) };
        int* control = stackalloc int[6]; // struct cmsghdr, and the descriptor
        Libc.SocketMessage message = new(0, 0, (nint)part, 1, (nint)control, 6 * sizeof(int), 0);
        if (!_socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead)
            || Libc.recvmsg(_socket.SafeHandle, ref message, CloseOnExec) != sizeof(int))
        {
            throw new NetworkGoneException();
        }

        return message.ControlOctets > 0
            ? new SafeFileHandle(control[4], ownsHandle: true)
            : throw Libc.Error("No socket can be made in the group's network", error != 0 ? error : TooManyOpen);
    }
}
