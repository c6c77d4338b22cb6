using System.Buffers.Binary;
using System.Text;

namespace Ccr.Runtime.Tests;

/// <summary>Replaces PostgreSQL's confirmation of one COMMIT with an error, as a late signal does.</summary>
internal sealed class LateErrorProxy(int port) : TcpProxy(port)
{
    public (string Severity, string State)? Error { get; set; }

    protected override Task SendAsync(Connection connection, bool isRequest, Memory<byte> data)
    {
        ReadOnlySpan<byte> confirmation = "C\0\0\0\u000bCOMMIT\0"u8;
        if (!isRequest && Error is var (severity, state) && data.Span.IndexOf(confirmation) is >= 0 and int at)
        {
            Error = null;
            byte[] error = Encoding.ASCII.GetBytes($"E....S{severity}\0V{severity}\0C{state}\0Mlate\0Rsignal\0\0");
            BinaryPrimitives.WriteInt32BigEndian(error.AsSpan(1), error.Length - 1);
            data = (byte[])[.. data.Span[..at], .. error, .. data.Span[(at + confirmation.Length)..]];
        }

        return base.SendAsync(connection, isRequest, data);
    }
}
