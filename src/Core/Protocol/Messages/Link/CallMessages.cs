using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Core.Protocol.Messages.Link;

/// <summary>A transaction with one service, which the caller's database decides (ADR 0051).</summary>
/// <param name="Action">The transaction. Its owner is the caller's slot.</param>
/// <param name="CallerLog">The <see cref="LogIdentity.Hash"/> of that slot's log.</param>
/// <param name="Service">The manager under which the service has prepared its branch.</param>
/// <param name="Place">Identifies the caller's database that decides. 0 is the one with the log store.</param>
internal sealed record CallName(AtomicActionId Action, ulong CallerLog, ManagerIdentity Service, long Place)
    : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, Action);
        writer.WriteInteger(C1, (long)CallerLog);
        writer.WriteIdentity(C2, Service);
        writer.WriteInteger(C3, Place);
        writer.End(mark);
    }

    internal static CallName? ReadOptional(ref BerReader reader, int tag)
    {
        if (!reader.NextIs(tag))
        {
            return null;
        }

        BerReader inner = reader.Enter(tag);
        CallName value = new(
            inner.ReadAction(C0), (ulong)inner.ReadNatural(C1), inner.ReadIdentity(C2), inner.ReadNatural(C3));
        inner.End();
        return value;
    }
}

internal enum CallTopic
{
    /// <summary>To the caller: has its database committed the call? Without a decision, it never will.</summary>
    Decision,

    /// <summary>To the service: has its branch of the call ended, also on the standbys?</summary>
    End,

    /// <summary>To the service: which calls of the sender's application are still prepared?</summary>
    Prepared,
}

/// <summary>A question that any replica of an application can answer from its databases.</summary>
/// <param name="Topic">What is asked.</param>
/// <param name="Call">Null for <see cref="CallTopic.Prepared"/>.</param>
internal sealed record CallQuestion(CallTopic Topic, CallName? Call) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteEnumerated(C0, (int)Topic);
        Call?.Write(writer, C1);
        writer.End(mark);
    }

    internal static CallQuestion Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        CallQuestion value =
            new((CallTopic)inner.ReadEnum(C0, (int)CallTopic.Prepared), CallName.ReadOptional(ref inner, C1));
        inner.End();
        return value;
    }
}

internal enum CallResult
{
    /// <summary>This replica cannot answer now.</summary>
    Unknown,

    Yes,

    No,
}

/// <summary>The answer to a <see cref="CallQuestion"/>.</summary>
/// <param name="Result">The answer. A list of prepared calls has <see cref="CallResult.Yes"/>.</param>
/// <param name="WhyUnknown">For the operator.</param>
/// <param name="Logs">The service's logs for which <paramref name="Prepared"/> is complete.</param>
/// <param name="Prepared">The keys of the decisions that the service may still need.</param>
internal sealed record CallAnswer(
    CallResult Result, string WhyUnknown, IReadOnlyList<ManagerIdentity> Logs, IReadOnlyList<ProofKey> Prepared)
    : IBerValue
{
    /// <inheritdoc cref="CallAnswer"/>
    public IReadOnlyList<ManagerIdentity> Logs { get; init => field = ValueList.Of(value); } = ValueList.Of(Logs);

    /// <inheritdoc cref="CallAnswer"/>
    public IReadOnlyList<ProofKey> Prepared { get; init => field = ValueList.Of(value); } = ValueList.Of(Prepared);

    public static CallAnswer Of(bool isYes) => new(isYes ? CallResult.Yes : CallResult.No, "", [], []);

    public static CallAnswer Unknown(string why) => new(CallResult.Unknown, why, [], []);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteEnumerated(C0, (int)Result);
        writer.WriteClipped(C1, WhyUnknown);
        int logs = writer.Begin(C2);
        foreach (ManagerIdentity log in Logs)
        {
            writer.WriteIdentity(BerTag.Sequence, log);
        }

        writer.End(logs);
        writer.WriteList(C3, Prepared);
        writer.End(mark);
    }

    internal static CallAnswer Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        CallAnswer value = new(
            (CallResult)inner.ReadEnum(C0, (int)CallResult.No), inner.ReadText(C1),
            inner.ReadList(C2, static (ref logs, item) => logs.ReadIdentity(item)), inner.ReadList(C3, ProofKey.Read));
        inner.End();
        return value;
    }
}

internal sealed record CallRequest(long Reference, CallQuestion Question) : LinkMessage
{
    private protected override int Alternative => 23;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        Question.Write(writer, C1);
    }

    internal static CallRequest Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), CallQuestion.Read(ref reader, C1));
}

internal sealed record CallReply(long Reference, CallAnswer Answer) : LinkMessage
{
    private protected override int Alternative => 24;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteInteger(C0, Reference);
        Answer.Write(writer, C1);
    }

    internal static CallReply Read(ref BerReader reader) =>
        new(reader.ReadNatural(C0), CallAnswer.Read(ref reader, C1));
}

/// <summary>Who decides a branch.</summary>
internal enum DecidedBy
{
    CallerDatabase,

    Logs,
}

/// <summary>
/// The superior offers its database before C-PREPARE-RI, and the subordinate accepts that before C-READY-RI. The
/// superior can take the offer back until it decides. The subordinate then confirms that after its log-ready.
/// </summary>
/// <param name="Association">The branch's association.</param>
/// <param name="By">Who decides.</param>
/// <param name="Place">In an offer, the <see cref="CallName.Place"/>.</param>
internal sealed record DeciderData(long Association, DecidedBy By, long Place = 0) : AssociationMessage(Association)
{
    private protected override int Alternative => 7;

    private protected override void WriteFields(BerWriter writer)
    {
        base.WriteFields(writer);
        int content = writer.Begin(C1), decider = writer.Begin(C5);
        writer.WriteEnumerated(C0, (int)By);
        writer.WriteInteger(C1, Place);
        writer.End(decider);
        writer.End(content);
    }

    internal static DeciderData Read(long association, ref BerReader content)
    {
        BerReader inner = content.Enter(C5);
        DeciderData value = new(association, (DecidedBy)inner.ReadEnum(C0, (int)DecidedBy.Logs), inner.ReadNatural(C1));
        inner.End();
        return value;
    }
}
