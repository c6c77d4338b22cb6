using System.Globalization;
using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>Collects the parameters of one SPDU, and sends it as a TSDU.</summary>
internal sealed class SpduWriter(TransportMachine transport)
{
    private readonly BerWriter _parameters = new();
    private readonly BerWriter _tsdu = new();

    /// <summary>Adds a parameter, unless its value is empty.</summary>
    public SpduWriter Add(SessionParameter code, params ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
        {
            WriteUnit(_parameters, (byte)code, value);
        }

        return this;
    }

    public SpduWriter AddSerial(int serial, SessionParameter code = SessionParameter.SerialNumber)
    {
        Span<byte> digits = stackalloc byte[10];
        serial.TryFormat(digits, out int length, provider: CultureInfo.InvariantCulture);
        return Add(code, digits[..length]);
    }

    /// <summary>Puts all parameters so far into a group.</summary>
    public SpduWriter Group(SessionParameter code)
    {
        byte[] members = _parameters.Written.ToArray();
        _parameters.Reset();
        return Add(code, members);
    }

    public void Send(SpduKind kind, ReadOnlySpan<byte> userInformation = default)
    {
        if (Spdu.PrefixOf(kind) is { } prefix)
        {
            WriteUnit(_tsdu, (byte)prefix, []);
        }

        WriteUnit(_tsdu, (byte)kind, _parameters.Written);
        _tsdu.WriteRaw(userInformation);
        transport.Send(_tsdu.Written);
        _parameters.Reset();
        _tsdu.Reset();
    }

    private static void WriteUnit(BerWriter target, byte code, ReadOnlySpan<byte> value)
    {
        ushort length = checked((ushort)value.Length);
        target.WriteRaw(length < Spdu.LongLength
            ? [code, (byte)length]
            : [code, Spdu.LongLength, (byte)(length >> 8), (byte)length]);
        target.WriteRaw(value);
    }
}
