using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>A proposed presentation context.</summary>
internal readonly record struct ContextProposal(long Number, ObjectId AbstractSyntax, bool OffersBer);

/// <summary>The answer to a <see cref="ContextProposal"/>. A rejection's value is its provider reason.</summary>
internal enum ContextResult
{
    Accepted = -1,
    Rejected = 0,
    AbstractSyntaxNotSupported = 1,
    TransferSyntaxesNotSupported = 2,
    LocalLimitExceeded = 3,
}

/// <summary>The provider reasons of CPR.</summary>
internal enum PresentationRefusal
{
    NotSpecified,
    TemporaryCongestion,
    LocalLimitExceeded,
    CalledAddressUnknown,
    VersionNotSupported,
    DefaultContextNotSupported,
    UserDataNotReadable,
    NoAccessPointAvailable,
}

/// <summary>The PPDUs CP, CPA and CPR (X.226) in normal mode. Their components have distinct tags.</summary>
internal sealed class ConnectPpdu
{
    private const int ModeTag = 0x80, NormalModeTag = 0x82, NormalMode = 1;
    private const int VersionTag = 0x80, CalledSelectorTag = 0x82, ProposalsTag = 0x84, ResultsTag = 0x85;
    private const int DefaultContextTag = 0x86, ReasonTag = 0x8A;
    private const int ResultTag = 0x80, TransferSyntaxTag = 0x81, ResultReasonTag = 0x82, ProviderRejection = 2;

    public byte[] CalledSelector { get; init; } = [];

    public List<ContextProposal> Proposals { get; init; } = [];

    public List<ContextResult> Results { get; init; } = [];

    public List<DataValue> Values { get; init; } = [];

    public PresentationRefusal? Reason { get; set; }

    /// <summary>What a received PPDU asks for that this layer cannot provide, or null.</summary>
    public PresentationRefusal? Unsupported { get; private set; }

    /// <summary>Reads the user data of CONNECT, ACCEPT or REFUSE.</summary>
    public static ConnectPpdu Read(SpduKind kind, ReadOnlySpan<byte> bytes, out BerStatus status)
    {
        status = default;
        ConnectPpdu ppdu = new();
        BerReader reader = new(bytes, ref status);
        if (kind != SpduKind.Refuse)
        {
            BerReader set = reader.Enter(BerTag.Set);
            set.SkipUntil(NormalModeTag);
            ppdu.ReadParameters(set.Enter(NormalModeTag));
        }
        else if (!reader.AtEnd)
        {
            ppdu.ReadParameters(reader.Enter(BerTag.Sequence));
        }

        return ppdu;
    }

    public ReadOnlySpan<byte> Encode(SpduKind kind)
    {
        BerWriter writer = new();
        if (kind == SpduKind.Refuse)
        {
            WriteParameters(writer, BerTag.Sequence);
            return writer.Written;
        }

        int set = writer.Begin(BerTag.Set);
        int mode = writer.Begin(ModeTag);
        writer.WriteInteger(ModeTag, NormalMode);
        writer.End(mode);
        WriteParameters(writer, NormalModeTag);
        writer.End(set);
        return writer.Written;
    }

    private void ReadParameters(BerReader reader)
    {
        while (!reader.AtEnd)
        {
            switch (reader.PeekTag())
            {
                case VersionTag:
                    bool hasVersion1 = (reader.ReadNamedBits(VersionTag) & 1) != 0;
                    Unsupported = hasVersion1 ? Unsupported : PresentationRefusal.VersionNotSupported;
                    break;
                case ProposalsTag:
                    ReadProposals(reader.Enter(ProposalsTag));
                    break;
                case ResultsTag:
                    for (BerReader list = reader.Enter(ResultsTag); !list.AtEnd;)
                    {
                        bool isAccepted = list.Enter(BerTag.Sequence).ReadInteger(ResultTag) == 0;
                        Results.Add(isAccepted ? ContextResult.Accepted : ContextResult.Rejected);
                    }

                    break;
                case DefaultContextTag:
                    Unsupported = PresentationRefusal.DefaultContextNotSupported;
                    reader.Skip();
                    break;
                case ReasonTag:
                    Reason = (PresentationRefusal)reader.ReadEnumerated(ReasonTag);
                    break;
                case DataValue.SimplyEncoded or DataValue.FullyEncoded:
                    DataValue.ReadUserData(ref reader, Values);
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    private void ReadProposals(BerReader list)
    {
        while (!list.AtEnd)
        {
            BerReader item = list.Enter(BerTag.Sequence);
            long number = item.ReadInteger(BerTag.Integer);
            ObjectId name = ObjectId.Read(ref item);
            bool offersBer = false;
            for (BerReader syntaxes = item.Enter(BerTag.Sequence); !syntaxes.AtEnd;)
            {
                offersBer |= ObjectId.Read(ref syntaxes) == OsiIdentifiers.Ber;
            }

            if (Proposals.Count == DataValue.CountMax || Proposals.Exists(other => other.Number == number))
            {
                list.Fail(Proposals.Count == DataValue.CountMax ? BerError.TooManyItems : BerError.BadValue);
            }

            Proposals.Add(new ContextProposal(number, name, offersBer));
        }
    }

    private void WriteParameters(BerWriter writer, int tag)
    {
        int all = writer.Begin(tag);
        if (CalledSelector.Length > 0)
        {
            writer.WriteOctets(CalledSelectorTag, CalledSelector);
        }

        WriteList(writer, ProposalsTag, Proposals, WriteProposal);
        WriteList(writer, ResultsTag, Results, WriteResult);
        if (Reason is { } reason)
        {
            writer.WriteInteger(ReasonTag, (int)reason);
        }

        DataValue.WriteList(writer, DataValue.FullyEncoded, BerTag.Sequence, Values);
        writer.End(all);
    }

    private static void WriteList<T>(BerWriter writer, int tag, List<T> items, Action<BerWriter, T> write)
    {
        if (items.Count == 0)
        {
            return;
        }

        int list = writer.Begin(tag);
        foreach (T item in items)
        {
            int sequence = writer.Begin(BerTag.Sequence);
            write(writer, item);
            writer.End(sequence);
        }

        writer.End(list);
    }

    private static void WriteProposal(BerWriter writer, ContextProposal proposal)
    {
        writer.WriteInteger(BerTag.Integer, proposal.Number);
        proposal.AbstractSyntax.Write(writer);
        int syntaxes = writer.Begin(BerTag.Sequence);
        OsiIdentifiers.Ber.Write(writer);
        writer.End(syntaxes);
    }

    private static void WriteResult(BerWriter writer, ContextResult result)
    {
        if (result == ContextResult.Accepted)
        {
            writer.WriteInteger(ResultTag, 0);
            OsiIdentifiers.Ber.Write(writer, TransferSyntaxTag);
        }
        else
        {
            writer.WriteInteger(ResultTag, ProviderRejection);
            writer.WriteInteger(ResultReasonTag, (int)result);
        }
    }
}
