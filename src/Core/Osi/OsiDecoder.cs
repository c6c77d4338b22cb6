using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <summary>A value above ACSE. Its syntax is null if it belongs to another application.</summary>
internal sealed record DecodedValue(long? Context, Syntax? Syntax, byte[] Bytes);

/// <summary>A control TPDU or a TSDU of a recorded stream.</summary>
internal sealed record DecodedUnit(int Offset, int Length)
{
    /// <summary>One line for each layer, from the bottom up.</summary>
    public List<string> Layers { get; } = [];

    public List<DecodedValue> Values { get; } = [];

    /// <summary>Why the unit is malformed, or null.</summary>
    public string? Error { get; set; }
}

/// <summary>Describes a recorded RFC 1006 stream of any application. It does not check the order of PDUs.</summary>
internal sealed class OsiDecoder
{
    private readonly Dictionary<long, Syntax?> _syntaxes = [];

    private OsiDecoder()
    {
    }

    public static bool Recognizes(ReadOnlySpan<byte> bytes) =>
        bytes is [TpktReader.Version, 0, _, _, > 1, byte code, ..] && Enum.IsDefined((TpduKind)(code & 0xF0));

    /// <summary>Reads one direction of a connection, or the whole TSDUs of both.</summary>
    public static IEnumerable<DecodedUnit> Decode(byte[] stream)
    {
        OsiDecoder decoder = new();
        TpktReader reader = new();
        for (int offset = 0; offset < stream.Length;)
        {
            DecodedUnit unit = decoder.Next(reader, stream, offset);
            offset += unit.Length;
            yield return unit;
        }
    }

    private DecodedUnit Next(TpktReader reader, byte[] stream, int offset)
    {
        ReadOnlySpan<byte> rest = stream.AsSpan(offset);
        if (!reader.TryRead(ref rest, out TpduKind kind, out ReadOnlySpan<byte> content))
        {
            return new(offset, stream.Length - offset) { Error = reader.Error ?? "The stream ends within a PDU." };
        }

        DecodedUnit unit = new(offset, stream.Length - offset - rest.Length);
        if (kind == TpduKind.Data)
        {
            DescribeSession(Spdu.Read(content), unit);
        }
        else
        {
            unit.Layers.Add($"transport {kind}");
            unit.Error = Enum.IsDefined(kind) ? null : "This TPDU does not belong to class 0.";
        }

        return unit;
    }

    private void DescribeSession(in Spdu spdu, DecodedUnit unit)
    {
        if (spdu.UnsupportedUnit is { } missing && spdu.Error is null)
        {
            unit.Layers.Add($"session SPDU {spdu.Kind} of the functional unit {missing}, which Ccr lacks");
            return;
        }

        unit.Error = spdu.Error ?? (Enum.IsDefined(spdu.Kind) ? null : $"The SPDU {spdu.Kind} is unknown.");
        if (unit.Error is not null)
        {
            return;
        }

        bool opens = spdu.Kind is SpduKind.Connect or SpduKind.Accept;
        unit.Layers.Add($"session {spdu.Kind}"
            + (spdu.Serial is { } serial ? $", serial number {serial}" : "")
            + (opens ? $", version {(spdu.HasVersion2 ? 2 : 1)}, functional units {spdu.Units}" : "")
            + (spdu.Kind == SpduKind.Refuse ? $", reason {spdu.Reason}" : "")
            + (spdu.IsSegment ? ", with segmenting, which Ccr lacks" : ""));
        if (!spdu.IsSegment)
        {
            DescribePresentation(spdu, unit);
        }
    }

    private void DescribePresentation(in Spdu spdu, DecodedUnit unit)
    {
        bool isSetup = spdu.Kind is SpduKind.Connect or SpduKind.Accept or SpduKind.Refuse;
        List<DataValue> values = [];
        BerStatus status = isSetup ? DescribeSetup(spdu, unit, values)
            : DataPpdu.Read(spdu.Kind, spdu.UserData, values);
        if (!status.Ok)
        {
            unit.Error = $"The presentation PDU is malformed. {status}";
            return;
        }

        bool carriesAcse = isSetup || spdu.Kind is SpduKind.Finish or SpduKind.Disconnect or SpduKind.Abort;
        foreach (DataValue value in values)
        {
            AcseApdu? acse = carriesAcse ? AcseApdu.Decode(value.Bytes) : null;
            if (acse is not null)
            {
                unit.Layers.Add(Describe(acse));
            }

            unit.Values.AddRange((acse?.Information ?? [value]).Select(WithSyntax));
        }
    }

    private BerStatus DescribeSetup(in Spdu spdu, DecodedUnit unit, List<DataValue> values)
    {
        ConnectPpdu ppdu = ConnectPpdu.Read(spdu.Kind, spdu.UserData, out BerStatus status);
        LearnContexts(ppdu);
        values.AddRange(ppdu.Values);
        unit.Layers.AddRange(ppdu.Proposals.Select(one => $"presentation context {one.Number}: {one.AbstractSyntax}"));
        if (ppdu.Results.Count > 0)
        {
            unit.Layers.Add($"presentation contexts {string.Join(", ", ppdu.Results)}");
        }

        if (ppdu.Reason is { } reason)
        {
            unit.Layers.Add($"presentation reason {reason}");
        }

        return status;
    }

    /// <summary>The application context gives the arc. Only an initiator's stream has the list of contexts.</summary>
    private void LearnContexts(ConnectPpdu ppdu)
    {
        AcseApdu? acse = ppdu.Values.Select(value => AcseApdu.Decode(value.Bytes)).FirstOrDefault();
        OsiIdentifiers identifiers = acse?.Context is { Hex: [.. var arc, '0', '1'] }
            ? new OsiIdentifiers(new ObjectId(arc))
            : OsiIdentifiers.Default;
        ppdu.Proposals.ForEach(one => _syntaxes[one.Number] = identifiers.SyntaxOf(one.AbstractSyntax));
        if (acse is not { Kind: AcseKind.Aare })
        {
            return;
        }

        foreach (DataValue value in acse.Information)
        {
            _syntaxes.TryAdd(value.Context ?? 0, Apdu.Decode(value.Bytes, out _) is InitializeRc ? Syntax.Ccr
                : ProfileData.Decode(value.Bytes, out _) is RefusalData ? Syntax.Profile
                : null);
        }
    }

    /// <summary>A context that the stream has not defined is assumed to have the number that nodes give it.</summary>
    private DecodedValue WithSyntax(DataValue value) => new(
        value.Context,
        _syntaxes.TryGetValue(value.Context ?? 0, out Syntax? syntax) ? syntax : ContextSet.UsualSyntax(value.Context),
        value.Bytes);

    private static string Describe(AcseApdu apdu) => $"ACSE {apdu.Kind}".ToUpperInvariant() + apdu.Kind switch
    {
        AcseKind.Aarq => $", context {apdu.Context}, calling {apdu.Sender}, called {apdu.Called}",
        AcseKind.Aare => $", context {apdu.Context}, responding {apdu.Sender}, "
            + (apdu.IsAccepted ? "accepted" : $"rejected: {apdu.Diagnostic}"),
        _ => "",
    };
}
