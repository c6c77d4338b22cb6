using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>How a transaction has ended at its root.</summary>
internal enum CompletionKind
{
    /// <summary>Every branch has confirmed the commit.</summary>
    Committed,

    /// <summary>The transaction was rolled back.</summary>
    RolledBack,

    /// <summary>The transaction has heuristic damage.</summary>
    Damaged,

    /// <summary>The transaction has ended, and its root no longer knows the outcome.</summary>
    Forgotten,

    /// <summary>The transaction has ended below a superior that does not report completions.</summary>
    Unreported,
}

/// <summary>A transaction whose root waits for no branch any more.</summary>
internal sealed record Completion(AtomicActionId Action, CompletionKind Kind) : IBerValue
{
    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, Action);
        writer.WriteEnumerated(C1, (int)Kind);
        writer.End(mark);
    }

    internal static Completion Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        Completion value =
            new(inner.ReadAction(C0), (CompletionKind)inner.ReadEnum(C1, (int)CompletionKind.Unreported));
        inner.End();
        return value;
    }
}

/// <summary>
/// Requests a notification when transactions have ended at their roots, or carries such notifications.
/// </summary>
internal sealed record CompletionNews(
    IReadOnlyList<AtomicActionId> Awaited, int Hops, IReadOnlyList<Completion> Completed) : LinkMessage
{
    /// <inheritdoc cref="CompletionNews"/>
    public IReadOnlyList<AtomicActionId> Awaited { get; init => field = ValueList.Of(value); } = ValueList.Of(Awaited);

    /// <inheritdoc cref="CompletionNews"/>
    public IReadOnlyList<Completion> Completed { get; init => field = ValueList.Of(value); } = ValueList.Of(Completed);

    private protected override int Alternative => 17;

    private protected override void WriteFields(BerWriter writer)
    {
        writer.WriteActions(C0, Awaited);
        writer.WriteInteger(C1, Hops);
        writer.WriteList(C2, Completed);
    }

    internal static CompletionNews Read(ref BerReader reader) =>
        new(reader.ReadActions(C0), reader.ReadInt32(C1, 0, 255), reader.ReadList(C2, Completion.Read));
}
