using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>A value above ACSE. Its abstract syntax is null if the stream does not contain the CP.</summary>
internal sealed record DecodedValue(long? Context, ObjectId? AbstractSyntax, byte[] Bytes);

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
    private List<ContextProposal> _contexts = [];

    private OsiDecoder()
    {
    }

    public static bool Recognizes(ReadOnlySpan<byte> bytes) => bytes is [TpktReader.Version, 0, ..];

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
        BerStatus status = isSetup ? DescribeSetup(spdu, unit, values) : DataPpdu.Read(spdu.Kind, spdu.UserData, values);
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
        _contexts = spdu.Kind == SpduKind.Connect ? ppdu.Proposals : _contexts;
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

    private DecodedValue WithSyntax(DataValue value) => new(
        value.Context,
        _contexts.FindIndex(one => one.Number == value.Context) is >= 0 and int at ? _contexts[at].AbstractSyntax : null,
        value.Bytes);

    private static string Describe(AcseApdu apdu) => $"ACSE {apdu.Kind.ToString().ToUpperInvariant()}" + apdu.Kind switch
    {
        AcseKind.Aarq => $", context {apdu.Context}, calling {apdu.Sender}, called {apdu.Called}",
        AcseKind.Aare => $", context {apdu.Context}, responding {apdu.Sender}, "
            + (apdu.IsAccepted ? "accepted" : $"rejected: {apdu.Diagnostic}"),
        _ => "",
    };
}
