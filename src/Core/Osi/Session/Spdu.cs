using System.Buffers.Binary;
using System.Globalization;

namespace Ccr.Osi;

/// <summary>The SPDU of a received TSDU, merged with the token SPDU before it. It skips unknown parameters.</summary>
internal ref struct Spdu
{
    public const byte LongLength = 0xFF;

    private const int SerialDigitsMax = 6;
    private const byte WholeSsdu = 3;
    private const SessionUnits DefaultUnits = SessionUnits.HalfDuplex | SessionUnits.MinorSynchronize
        | SessionUnits.ActivityManagement | SessionUnits.CapabilityData | SessionUnits.Exceptions;

    public SpduKind Kind { get; private set; }

    /// <summary>Why the TSDU is malformed, or null.</summary>
    public string? Error { get; private set; }

    public ReadOnlySpan<byte> UserData { get; private set; }

    public int? Serial { get; private set; }

    public SessionUnits Units { get; private set; }

    public bool HasVersion2 { get; private set; }

    public byte TokenSetting { get; private set; }

    public bool GivesTokens { get; private set; }

    public byte? ResyncType { get; private set; }

    public SessionRefusal Reason { get; private set; }

    /// <summary>True if the user data continues in another SPDU.</summary>
    public bool IsSegment { get; private set; }

    /// <summary>The functional unit that this SPDU belongs to, if Ccr lacks it.</summary>
    public readonly string? UnsupportedUnit => (int)Kind switch
    {
        0 or 48 => "exceptions",
        5 => "expedited data",
        8 => "negotiated release",
        21 or 22 or 29 or 45 or 57 or 58 => "activity management",
        41 or 42 => "major synchronize or activity management",
        61 or 62 => "capability data",
        _ => null,
    };

    /// <summary>The token SPDU that basic concatenation puts before an SPDU, or null if it is sent alone.</summary>
    public static SpduKind? PrefixOf(SpduKind kind) => kind switch
    {
        SpduKind.DataTransfer or SpduKind.MinorSyncPoint or SpduKind.Resynchronize => SpduKind.GiveTokens,
        SpduKind.MinorSyncAck or SpduKind.ResynchronizeAck => SpduKind.PleaseTokens,
        _ => null,
    };

    public static Spdu Read(ReadOnlySpan<byte> tsdu)
    {
        Spdu spdu = new() { Units = DefaultUnits };
        ReadOnlySpan<byte> rest = spdu.ReadOne(tsdu);
        bool isConcatenated = spdu.Kind is SpduKind.GiveTokens or SpduKind.PleaseTokens && !rest.IsEmpty;
        if (isConcatenated)
        {
            spdu.UserData = default;
            rest = spdu.ReadOne(rest);
            spdu.Kind = spdu.Kind == SpduKind.GiveTokens ? SpduKind.DataTransfer : spdu.Kind;
        }

        if (spdu.Kind is SpduKind.DataTransfer or SpduKind.TypedData)
        {
            spdu.UserData = rest;
        }
        else if (spdu.UnsupportedUnit is null && (!rest.IsEmpty || (!isConcatenated && PrefixOf(spdu.Kind) != null)))
        {
            spdu.Error ??= $"The SPDU {spdu.Kind} violates the rules of basic concatenation.";
        }

        return spdu;
    }

    private ReadOnlySpan<byte> ReadOne(ReadOnlySpan<byte> bytes)
    {
        if (Measure(bytes) is not { } value)
        {
            return default;
        }

        Kind = (SpduKind)bytes[0];
        ReadParameters(bytes[value], isInGroup: false);
        return bytes[value.End..];
    }

    private void ReadParameters(ReadOnlySpan<byte> bytes, bool isInGroup)
    {
        while (!bytes.IsEmpty && Measure(bytes) is { } value)
        {
            if ((SessionParameter)bytes[0] == SessionParameter.ConnectAcceptItem && !isInGroup)
            {
                ReadParameters(bytes[value], isInGroup: true);
            }
            else if (!bytes[value].IsEmpty) // an empty parameter counts as absent
            {
                Set((SessionParameter)bytes[0], bytes[value]);
            }

            bytes = bytes[value.End..];
        }
    }

    /// <summary>Finds the value behind a code and its length indicator.</summary>
    private Range? Measure(scoped ReadOnlySpan<byte> unit)
    {
        (int start, int length) = unit switch
        {
            [_, LongLength, byte high, byte low, ..] => (4, (high << 8) | low),
            [_, byte only, ..] => (2, only),
            _ => (2, 0),
        };
        if (start + length <= unit.Length)
        {
            return start..(start + length);
        }

        Error ??= "An SPDU or one of its parameters is longer than the bytes that hold it.";
        return null;
    }

    private void Set(SessionParameter parameter, ReadOnlySpan<byte> value)
    {
        switch (parameter)
        {
            case SessionParameter.UserData or SessionParameter.ExtendedUserData or SessionParameter.AckUserData:
                UserData = value;
                break;
            case SessionParameter.SerialNumber or SessionParameter.InitialSerialNumber
                when value.Length <= SerialDigitsMax && !value.ContainsAnyExceptInRange((byte)'0', (byte)'9'):
                Serial = int.Parse(value, CultureInfo.InvariantCulture);
                break;
            case SessionParameter.Requirements when value.Length == sizeof(ushort):
                Units = (SessionUnits)BinaryPrimitives.ReadUInt16BigEndian(value);
                break;
            case SessionParameter.SerialNumber or SessionParameter.InitialSerialNumber or SessionParameter.Requirements:
                Error ??= $"The session parameter {parameter} is invalid.";
                break;
            case SessionParameter.Version:
                HasVersion2 = (value[0] & SessionMachine.Version2) != 0;
                break;
            case SessionParameter.TokenSetting:
                TokenSetting = value[0];
                break;
            case SessionParameter.Tokens:
                GivesTokens |= Kind == SpduKind.GiveTokens && value[0] != 0;
                break;
            case SessionParameter.ResyncType:
                ResyncType = value[0];
                break;
            case SessionParameter.Reason when Kind == SpduKind.Refuse:
                Reason = (SessionRefusal)value[0];
                UserData = value[1..];
                break;
            case SessionParameter.Enclosure when value[0] != WholeSsdu:
            case SessionParameter.DataOverflow:
                IsSegment = true;
                break;
        }
    }
}
