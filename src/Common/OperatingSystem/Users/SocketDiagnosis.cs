using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>
/// Asks the kernel for one TCP socket by its two addresses (NETLINK_SOCK_DIAG, see sock_diag(7)): it looks into a hash
/// table, so that the answer takes some microseconds however many sockets there are.
/// </summary>
internal static class SocketDiagnosis
{
    private const int FamilyNetlink = 16, Raw = 3, CloseOnExec = 0x80000, SockDiag = 4;
    private const int DoNotWait = 0x40;
    private const ushort ByFamily = 20, Request = 1;
    private const byte Inet = 2, Inet6 = 10, Tcp = 6;

    // struct nlmsghdr, then struct inet_diag_req_v2 or inet_diag_msg; numbers as the processor has them, ports and
    // addresses as the network has them.
    private const int QuestionOctets = 72, AnswerOctetsMin = 88;
    private const int LengthAt = 0, TypeAt = 4, FlagsAt = 6, FamilyAt = 16, ProtocolAt = 17, StateAt = 17;
    private const int StatesAt = 20, AskedIdAt = 24, UserAt = 80, InodeAt = 84;
    private const int PeerPortAt = 2, AddressAt = 4, PeerAddressAt = 20, CookieAt = 40, IdOctets = 48;

    /// <inheritdoc cref="SocketOwner.Ask"/>
    internal static SocketOwner? Find(IPEndPoint bound, IPEndPoint connected)
    {
        Span<byte> question = stackalloc byte[QuestionOctets];
        Write(question, bound, connected);
        Span<byte> answer = stackalloc byte[1 << 10];
        int kernel = Libc.socket(FamilyNetlink, Raw | CloseOnExec, SockDiag);
        if (kernel < 0)
        {
            return null;
        }

        try
        {
            // The kernel answers within the call that asks: nothing is waited for.
            nint received = Libc.send(kernel, question, question.Length, 0) == question.Length
                ? Libc.recv(kernel, answer, answer.Length, DoNotWait)
                : -1;
            return received >= AnswerOctetsMin && MemoryMarshal.Read<ushort>(answer[TypeAt..]) == ByFamily
                ? new SocketOwner(
                    MemoryMarshal.Read<int>(answer[UserAt..]), answer[StateAt],
                    IsHeld: MemoryMarshal.Read<uint>(answer[InodeAt..]) != 0)
                : null;
        }
        finally
        {
            _ = Libc.close(kernel);
        }
    }

    private static void Write(Span<byte> question, IPEndPoint bound, IPEndPoint connected)
    {
        question.Clear();
        MemoryMarshal.Write(question[LengthAt..], question.Length);
        MemoryMarshal.Write(question[TypeAt..], ByFamily);
        MemoryMarshal.Write(question[FlagsAt..], Request);
        question[FamilyAt] = bound.AddressFamily == AddressFamily.InterNetwork ? Inet : Inet6;
        question[ProtocolAt] = Tcp;
        MemoryMarshal.Write(question[StatesAt..], uint.MaxValue);
        Span<byte> id = question.Slice(AskedIdAt, IdOctets);
        BinaryPrimitives.WriteUInt16BigEndian(id, (ushort)bound.Port);
        BinaryPrimitives.WriteUInt16BigEndian(id[PeerPortAt..], (ushort)connected.Port);
        bound.Address.TryWriteBytes(id[AddressAt..], out _);
        connected.Address.TryWriteBytes(id[PeerAddressAt..], out _);
        id[CookieAt..].Fill(byte.MaxValue); // none is known
    }
}
