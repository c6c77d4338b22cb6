using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Ccr.Sidecar;

/// <summary>Messages of PostgreSQL's protocol that wait to be sent.</summary>
internal sealed class MessageBuffer
{
    public const int HeaderBytes = 5, ChunkBytes = 64 << 10;

    private ArrayBufferWriter<byte> _filling = new(), _taken = new();

    public int Count => _filling.WrittenCount;

    /// <summary>False while the receiver is behind. Nothing more is read for it then.</summary>
    public bool HasRoom => Count < ChunkBytes;

    /// <summary>Reads a string that ends with a zero byte. Latin-1 keeps the bytes of any encoding.</summary>
    public static bool TryReadText(ref ReadOnlySpan<byte> bytes, out string text)
    {
        int end = bytes.IndexOf((byte)0);
        text = end < 0 ? "" : Encoding.Latin1.GetString(bytes[..end]);
        bytes = bytes[(end + 1)..];
        return end >= 0;
    }

    /// <summary>Removes all bytes. They stay valid until the next call.</summary>
    public ReadOnlyMemory<byte> Take()
    {
        (_filling, _taken) = (_taken, _filling);
        _filling = _filling.Capacity > 8 * ChunkBytes ? new() : _filling; // it has held a large statement
        _filling.ResetWrittenCount();
        return _taken.WrittenMemory;
    }

    public void Write(ReadOnlySpan<byte> bytes) => _filling.Write(bytes);

    public void Add(char type, ReadOnlySpan<byte> body = default)
    {
        WriteHeader(type, body.Length);
        Write(body);
    }

    /// <summary>Each character of the body is one byte.</summary>
    public void Add(char type, string body)
    {
        WriteHeader(type, body.Length);
        Encoding.Latin1.GetBytes(body, _filling);
    }

    public void AddNumbers(char type, int first, int second, string rest = "")
    {
        WriteHeader(type, (2 * sizeof(int)) + rest.Length);
        WriteNumber(first);
        WriteNumber(second);
        Encoding.Latin1.GetBytes(rest, _filling);
    }

    /// <summary>Adds an error or a warning of the sidecar itself.</summary>
    public void AddReport(string severity, string code, string text) => Add(
        severity == "WARNING" ? Backend.NoticeResponse : Backend.ErrorResponse,
        Encoding.UTF8.GetBytes($"S{severity}\0V{severity}\0C{code}\0MCcr: {text.Replace('\0', ' ')}\0\0"));

    private void WriteHeader(char type, int bodyBytes)
    {
        Write([(byte)type]);
        WriteNumber(bodyBytes + sizeof(int));
    }

    private void WriteNumber(int number)
    {
        BinaryPrimitives.WriteInt32BigEndian(_filling.GetSpan(sizeof(int)), number);
        _filling.Advance(sizeof(int));
    }
}
