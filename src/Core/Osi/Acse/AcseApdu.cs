using Ccr.Protocol.Ber;

namespace Ccr.Osi;

/// <summary>The APDUs of ACSE (X.227), by their tags.</summary>
internal enum AcseKind
{
    Aarq = 0x40,
    Aare,
    Rlrq,
    Rlre,
    Abrt,
}

/// <summary>The diagnostics of AARE. Those of the service provider are offset by <see cref="Provider"/>.</summary>
internal enum AcseDiagnostic
{
    None = 0,
    NoReasonGiven = 1,
    ApplicationContextNotSupported = 2,
    CallingApTitleNotRecognized = 3,
    CallingAeQualifierNotRecognized = 5,
    CalledApTitleNotRecognized = 7,
    CalledAeQualifierNotRecognized = 9,
    AuthenticationFailure = 13,
    AuthenticationRequired = 14,
    Provider = 100,
    NoCommonAcseVersion = 102,
}

/// <summary>An ACSE APDU, with the components that Ccr uses. Others are skipped.</summary>
internal sealed class AcseApdu(AcseKind kind) : IBerMessage
{
    private const int VersionTag = 0x80, ContextTag = 0x81, InformationTag = 0x9E;
    private const int CalledTag = 0x82, CallingTag = 0x86; // each qualifier has the tag after its title's
    private const int ResultTag = 0x82, DiagnosticTag = 0x83, RespondingTag = 0x84;
    private const int UserSourceTag = 0x81, ProviderSourceTag = 0x82, ReasonOrSourceTag = 0x80;

    public AcseKind Kind => kind;

    public bool HasVersion1 { get; private set; } = true;

    public ObjectId? Context { get; set; }

    /// <summary>The calling title of AARQ, or the responding title of AARE.</summary>
    public EntityTitle Sender { get; set; } = EntityTitle.Absent;

    public EntityTitle Called { get; set; } = EntityTitle.Absent;

    public bool IsAccepted { get; set; }

    public AcseDiagnostic Diagnostic { get; set; }

    public List<DataValue> Information { get; init; } = [];

    /// <summary>Returns null if the bytes are not an ACSE APDU.</summary>
    public static AcseApdu? Decode(ReadOnlySpan<byte> bytes)
    {
        BerStatus status = default;
        BerReader reader = new(bytes, ref status);
        AcseApdu apdu = new((AcseKind)reader.PeekTag());
        if (!Enum.IsDefined(apdu.Kind))
        {
            return null;
        }

        for (BerReader components = reader.Enter((int)apdu.Kind); !components.AtEnd;)
        {
            apdu.ReadComponent(ref components);
        }

        return status.Ok ? apdu : null;
    }

    public void Write(BerWriter writer)
    {
        int all = writer.Begin((int)kind);
        if (Context is { } context)
        {
            int name = writer.Begin(ContextTag);
            context.Write(writer);
            writer.End(name);
        }

        switch (kind)
        {
            case AcseKind.Aarq:
                WriteTitle(writer, CalledTag, Called);
                WriteTitle(writer, CallingTag, Sender);
                break;
            case AcseKind.Aare:
                WriteExplicit(writer, ResultTag, [BerTag.Integer, 1, (byte)(IsAccepted ? 0 : 1)]);
                int diagnostic = writer.Begin(DiagnosticTag);
                WriteExplicit(
                    writer, Diagnostic < AcseDiagnostic.Provider ? UserSourceTag : ProviderSourceTag,
                    [BerTag.Integer, 1, (byte)((int)Diagnostic % (int)AcseDiagnostic.Provider)]);
                writer.End(diagnostic);
                WriteTitle(writer, RespondingTag, Sender);
                break;
            default:
                writer.WriteInteger(ReasonOrSourceTag, 0); // a normal release, or an abort by the service user
                break;
        }

        DataValue.WriteList(writer, InformationTag, BerTag.External, Information);
        writer.End(all);
    }

    private void ReadComponent(ref BerReader reader)
    {
        int tag = reader.PeekTag();
        switch (kind, tag)
        {
            case (AcseKind.Aarq or AcseKind.Aare, VersionTag):
                HasVersion1 = (reader.ReadNamedBits(tag) & 1) != 0;
                break;
            case (AcseKind.Aarq or AcseKind.Aare, ContextTag):
                BerReader name = reader.Enter(tag);
                Context = ObjectId.Read(ref name);
                break;
            case (AcseKind.Aarq, CalledTag):
                Called = ReadTitle(ref reader, tag);
                break;
            case (AcseKind.Aarq, CallingTag) or (AcseKind.Aare, RespondingTag):
                Sender = ReadTitle(ref reader, tag);
                break;
            case (AcseKind.Aare, ResultTag):
                IsAccepted = reader.Enter(tag).ReadInteger(BerTag.Integer) == 0;
                break;
            case (AcseKind.Aare, DiagnosticTag):
                BerReader choice = reader.Enter(tag);
                bool isUser = choice.NextIs(UserSourceTag);
                Diagnostic = (isUser ? AcseDiagnostic.None : AcseDiagnostic.Provider)
                    + choice.Enter(isUser ? UserSourceTag : ProviderSourceTag).ReadEnumerated(BerTag.Integer);
                break;
            case (_, InformationTag):
                DataValue.ReadList(reader.Enter(tag), BerTag.External, Information);
                break;
            default:
                reader.Skip();
                break;
        }
    }

    private static EntityTitle ReadTitle(ref BerReader reader, int tag) => new(
        reader.Enter(tag).ReadRaw().ToArray(), reader.NextIs(tag + 1) ? reader.Enter(tag + 1).ReadRaw().ToArray() : []);

    private static void WriteTitle(BerWriter writer, int tag, EntityTitle title)
    {
        WriteExplicit(writer, tag, title.ApTitle);
        WriteExplicit(writer, tag + 1, title.Qualifier);
    }

    private static void WriteExplicit(BerWriter writer, int tag, ReadOnlySpan<byte> element)
    {
        if (!element.IsEmpty)
        {
            int mark = writer.Begin(tag);
            writer.WriteRaw(element);
            writer.End(mark);
        }
    }
}
