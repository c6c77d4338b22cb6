using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>Transport class 0 (X.224) at one end: connection setup, and segmenting of what is sent.</summary>
internal sealed class TransportMachine(bool isInitiator, BerWriter output)
{
    private const byte SizeCode = 0xC0, CallingSelectorCode = 0xC1, CalledSelectorCode = 0xC2, OtherClassesCode = 0xC7;
    private const byte SizeExponentMin = 7, SizeExponentMax = 11; // 128 and 2,048 bytes
    private const byte NegotiationFailed = 0x82;

    /// <summary>Two references and the class.</summary>
    private const int FixedBytes = 5;

    /// <summary>Without the parameter X.224 allows 128 bytes and RFC 1006 more, so 128 suits both.</summary>
    private byte _sizeExponent = SizeExponentMin;

    public bool IsOpen { get; private set; }

    /// <summary>Class 0 does not multiplex, so every connection can have the same reference.</summary>
    private static ReadOnlySpan<byte> OwnReference => [0, 1];

    public void Connect(ReadOnlySpan<byte> calledSelector)
    {
        byte[] selector = calledSelector.IsEmpty ? []
            : [CalledSelectorCode, (byte)calledSelector.Length, .. calledSelector];
        Write(TpduKind.ConnectionRequest, [0, 0, .. OwnReference, 0, SizeCode, 1, SizeExponentMax, .. selector], []);
    }

    /// <summary>Takes a control TPDU. Returns null if it opened the connection, and otherwise why that ends.</summary>
    public string? Receive(TpduKind kind, ReadOnlySpan<byte> header)
    {
        if (kind == TpduKind.DisconnectRequest && header.Length >= FixedBytes)
        {
            return $"The peer's transport layer disconnected with reason {header[FixedBytes - 1]}.";
        }

        TpduKind expected = isInitiator ? TpduKind.ConnectionConfirm : TpduKind.ConnectionRequest;
        if (IsOpen || kind != expected || header.Length < FixedBytes)
        {
            return $"The TPDU {kind} is unexpected or incomplete.";
        }

        List<byte> reply = [.. header[2..4], .. OwnReference, 0];
        if (!TryNegotiate(header[FixedBytes..], reply, out bool hasClass0Alternative))
        {
            return $"The TPDU {kind} has an invalid parameter.";
        }

        int preferred = header[FixedBytes - 1] >> 4;
        IsOpen = preferred == 0 || (!isInitiator && (preferred == 1 || hasClass0Alternative));
        if (!isInitiator && IsOpen)
        {
            Write(TpduKind.ConnectionConfirm, [.. reply], []);
        }
        else if (!isInitiator)
        {
            Write(TpduKind.DisconnectRequest, [.. header[2..4], 0, 0, NegotiationFailed], []);
        }

        return IsOpen ? null : $"The peer wants transport class {preferred}, but only class 0 is supported.";
    }

    public void Send(ReadOnlySpan<byte> tsdu)
    {
        int room = (1 << _sizeExponent) - TpktReader.DataHeaderBytes;
        for (; tsdu.Length > room; tsdu = tsdu[room..])
        {
            Write(TpduKind.Data, [0], tsdu[..room]);
        }

        Write(TpduKind.Data, [TpktReader.EndOfTsdu], tsdu);
    }

    private bool TryNegotiate(ReadOnlySpan<byte> parameters, List<byte> reply, out bool hasClass0Alternative)
    {
        hasClass0Alternative = false;
        while (parameters is [byte code, byte length, .. var rest] && length <= rest.Length)
        {
            ReadOnlySpan<byte> value = rest[..length];
            parameters = rest[length..];
            switch (code)
            {
                case SizeCode when value is [>= SizeExponentMin]:
                    _sizeExponent = Math.Min(value[0], SizeExponentMax);
                    reply.AddRange([SizeCode, 1, _sizeExponent]);
                    break;
                case SizeCode:
                    return false;
                case CallingSelectorCode or CalledSelectorCode:
                    reply.AddRange([code, length, .. value]);
                    break;
                case OtherClassesCode:
                    hasClass0Alternative = value.Contains((byte)0);
                    break;
            }
        }

        return parameters.IsEmpty;
    }

    private void Write(TpduKind kind, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data)
    {
        int total = TpktReader.HeaderBytes + 2 + header.Length + data.Length;
        output.WriteRaw([TpktReader.Version, 0, (byte)(total >> 8), (byte)total]);
        output.WriteRaw([(byte)(header.Length + 1), (byte)kind]);
        output.WriteRaw(header);
        output.WriteRaw(data);
    }
}
