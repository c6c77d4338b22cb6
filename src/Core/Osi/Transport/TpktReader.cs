using System.Buffers.Binary;
using Ccr.Protocol;
using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>The TPDU codes of transport class 0 (X.224).</summary>
internal enum TpduKind
{
    Error = 0x70,
    DisconnectRequest = 0x80,
    ConnectionConfirm = 0xD0,
    ConnectionRequest = 0xE0,
    Data = 0xF0,
}

/// <summary>Cuts a TCP stream into TPKTs (RFC 1006), and joins data TPDUs into TSDUs.</summary>
internal sealed class TpktReader
{
    public const byte Version = 3;
    public const int HeaderBytes = 4;
    public const int DataHeaderBytes = 3;
    public const byte EndOfTsdu = 0x80;
    public const int TsduBytesMax = Limits.FrameOctetsMax;

    private readonly BerWriter _packet = new();
    private BerWriter? _segments;

    /// <summary>Why the stream cannot be read any further, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Consumes input up to the end of the next TSDU or control TPDU. False: there is none yet.</summary>
    /// <param name="content">The TSDU, or the control TPDU's header after its code. Valid until the next call.</param>
    public bool TryRead(scoped ref ReadOnlySpan<byte> input, out TpduKind kind, out ReadOnlySpan<byte> content)
    {
        kind = default;
        content = default;
        while (Error is null && TryCompletePacket(ref input))
        {
            ReadOnlySpan<byte> tpdu = _packet.Written[HeaderBytes..];
            _packet.Reset();
            int header = tpdu[0] + 1;
            kind = (TpduKind)(tpdu[1] & 0xF0);
            if (header < DataHeaderBytes || header > tpdu.Length || tpdu[0] == byte.MaxValue)
            {
                Error = "A TPDU has an invalid header length.";
            }
            else if (kind != TpduKind.Data)
            {
                content = tpdu[2..header];
                return true;
            }
            else if (TryCompleteTsdu(tpdu[header..], (tpdu[2] & EndOfTsdu) != 0, out content))
            {
                return true;
            }
        }

        return false;
    }

    private bool TryCompletePacket(scoped ref ReadOnlySpan<byte> input)
    {
        bool hasHeader = Fill(ref input, HeaderBytes);
        int length = hasHeader ? BinaryPrimitives.ReadUInt16BigEndian(_packet.Written[2..]) : int.MaxValue;
        if (_packet.Written is [not Version, ..] || length < HeaderBytes + DataHeaderBytes)
        {
            Error = $"The bytes {Convert.ToHexString(_packet.Written)} do not begin a TPKT (RFC 1006).";
            return false;
        }

        return hasHeader && Fill(ref input, length);
    }

    private bool Fill(scoped ref ReadOnlySpan<byte> input, int length)
    {
        int taken = Math.Clamp(length - _packet.Length, 0, input.Length);
        _packet.WriteRaw(input[..taken]);
        input = input[taken..];
        return _packet.Length >= length;
    }

    private bool TryCompleteTsdu(ReadOnlySpan<byte> segment, bool isLast, out ReadOnlySpan<byte> tsdu)
    {
        tsdu = segment;
        if (isLast && _segments is null)
        {
            return true;
        }

        _segments ??= new BerWriter();
        if (_segments.Length + segment.Length > TsduBytesMax)
        {
            Error = $"A TSDU has more than {TsduBytesMax} bytes, which is the limit.";
            return false;
        }

        _segments.WriteRaw(segment);
        tsdu = _segments.Written;
        _segments = isLast ? null : _segments;
        return isLast;
    }
}
