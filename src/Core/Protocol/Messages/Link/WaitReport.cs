using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>One wait of a transaction, for a lock or for a connection.</summary>
/// <param name="Transaction">The ID of the waiting transaction.</param>
/// <param name="Place">Where the transaction waits, for messages.</param>
/// <param name="Wait">A random number. It identifies the waiting statement, or the full pool.</param>
internal sealed record WaitStep(string Transaction, string Place, long Wait) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteText(C0, Transaction);
        writer.WriteText(C1, Place);
        writer.WriteInteger(C2, Wait);
        writer.End(mark);
    }

    internal static WaitStep Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        WaitStep value = new(inner.ReadText(C0), inner.ReadText(C1), inner.ReadNatural(C2));
        inner.End();
        return value;
    }
}

/// <summary>A chain of waits. Each wait is for the transaction of the previous wait (ADR 0029).</summary>
/// <param name="Steps">The waits. The first one is the chain's origin.</param>
/// <param name="IsOfPool">True if the origin waits for a connection, and false if it waits for a lock.</param>
/// <param name="Began">When the origin's transaction began, in UTC ticks. Its root sets this for a lock.</param>
/// <param name="Lap">The origin raises this when the chain comes back, to confirm the cycle.</param>
internal sealed record WaitChain(IReadOnlyList<WaitStep> Steps, bool IsOfPool, long Began, int Lap) : IBerValue
{
    /// <inheritdoc cref="WaitChain"/>
    public IReadOnlyList<WaitStep> Steps { get; init => field = ValueList.Of(value); } = ValueList.Of(Steps);

    /// <summary>False for a chain that its receiver must ignore.</summary>
    public bool IsWithinLimits => Steps.Count is > 0 and <= Limits.WaitStepsMax && Steps.All(
        static step => step.Transaction.Length <= Limits.WaitNameCharactersMax
            && step.Place.Length <= Limits.WaitNameCharactersMax);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteList(C0, Steps);
        writer.WriteFlag(C1, IsOfPool);
        writer.WriteInteger(C2, Began);
        writer.WriteInteger(C3, Lap);
        writer.End(mark);
    }

    internal static WaitChain Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        WaitChain value = new(
            inner.ReadList(C0, WaitStep.Read), inner.ReadFlag(C1), inner.ReadNatural(C2),
            inner.ReadInt32(C3, 0, int.MaxValue));
        inner.End();
        return value;
    }
}

/// <summary>
/// The report of one part of a transaction to the other parts. It replaces the sender's earlier report.
/// </summary>
/// <param name="Sender">A random number that identifies the part.</param>
/// <param name="Chains">The chains that end with one of the sender's waits.</param>
internal sealed record WaitReport(long Sender, IReadOnlyList<WaitChain> Chains) : IBerValue
{
    /// <inheritdoc cref="WaitReport"/>
    public IReadOnlyList<WaitChain> Chains { get; init => field = ValueList.Of(value); } = ValueList.Of(Chains);

    /// <summary>The sender waits. The root may have removed all its chains.</summary>
    public bool Waits { get; init; }

    /// <summary>The sender is queued for a connection, and asks whether another part holds one.</summary>
    public bool Asks { get; init; }

    /// <summary>The response to <see cref="Asks"/>: the sender holds a connection.</summary>
    public bool Holds { get; init; }

    /// <summary>The error of a victim. It is a proposal on its way to the root, and a command from the root.</summary>
    public string? Victim { get; init; }

    /// <summary>
    /// What the sender's work does that a retry would repeat. Such a report has nothing else, and ends at the root.
    /// </summary>
    public string? Effect { get; init; }

    /// <summary>Such a report has nothing else. <see cref="Sender"/> identifies a question and its answers.</summary>
    public ProofNote? Proofs { get; init; }

    /// <summary>False for a report that its receiver must ignore.</summary>
    public bool IsWithinLimits =>
        Chains.Count <= Limits.WaitChainsMax && Chains.All(static chain => chain.IsWithinLimits);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteInteger(C0, Sender);
        writer.WriteList(C1, Chains);
        writer.WriteFlag(C2, Waits);
        writer.WriteFlag(C3, Asks);
        writer.WriteFlag(C4, Holds);
        if (Victim is not null)
        {
            writer.WriteClipped(C5, Victim);
        }

        if (Effect is not null)
        {
            writer.WriteClipped(C6, Effect);
        }

        Proofs?.Write(writer, C7);
        writer.End(mark);
    }

    internal static WaitReport Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        WaitReport value = new(inner.ReadNatural(C0), inner.ReadList(C1, WaitChain.Read))
        {
            Waits = inner.ReadFlag(C2),
            Asks = inner.ReadFlag(C3),
            Holds = inner.ReadFlag(C4),
            Victim = inner.ReadOptionalText(C5),
            Effect = inner.ReadOptionalText(C6),
            Proofs = inner.NextIs(C7) ? ProofNote.Read(ref inner, C7) : null,
        };
        inner.End();
        return value;
    }
}
