using Ccr.Protocol.Ber;
using Ccr.Protocol.Names;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>The locks that one transaction holds and awaits at one Server.</summary>
/// <param name="Action">The transaction.</param>
/// <param name="Server">The Server.</param>
/// <param name="Count">How many locks it holds.</param>
/// <param name="Held">The first of those locks. The ones that others want come first.</param>
/// <param name="Awaited">The first of the locks for which it waits.</param>
internal sealed record LockUse(
    AtomicActionId Action, string Server, long Count, IReadOnlyList<HeldLock> Held, IReadOnlyList<HeldLock> Awaited)
    : IBerValue
{
    /// <inheritdoc cref="LockUse"/>
    public IReadOnlyList<HeldLock> Held { get; init => field = ValueList.Of(value); } = ValueList.Of(Held);

    /// <inheritdoc cref="LockUse"/>
    public IReadOnlyList<HeldLock> Awaited { get; init => field = ValueList.Of(value); } = ValueList.Of(Awaited);

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, Action);
        writer.WriteServerName(C1, Server);
        writer.WriteInteger(C2, Count);
        writer.WriteList(C3, Held);
        writer.WriteList(C4, Awaited);
        writer.End(mark);
    }

    internal static LockUse Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        LockUse value = new(
            inner.ReadAction(C0), inner.ReadServerName(C1), inner.ReadInteger(C2), inner.ReadList(C3, HeldLock.Read),
            inner.ReadList(C4, HeldLock.Read));
        inner.End();
        return value;
    }
}

/// <summary>A lock that a transaction holds at a Server.</summary>
/// <param name="Holder">The transaction that holds it.</param>
/// <param name="Name">What is locked, such as a path.</param>
/// <param name="IsExclusive">False if other readers may share it.</param>
/// <param name="Waiters">The transactions that wait for it.</param>
internal sealed record HeldLock(
    AtomicActionId Holder, string Name, bool IsExclusive, IReadOnlyList<AtomicActionId> Waiters) : IBerValue
{
    /// <inheritdoc cref="HeldLock"/>
    public IReadOnlyList<AtomicActionId> Waiters { get; init => field = ValueList.Of(value); } = ValueList.Of(Waiters);

    /// <summary>How many further waiters are left out.</summary>
    public long MoreWaiters { get; init; }

    /// <summary>How many requests of others have failed on the lock, while this holder had it.</summary>
    public long Failed { get; init; }

    /// <summary>The time since the first of those failures.</summary>
    public long FailedForMs { get; init; }

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteAction(C0, Holder);
        writer.WriteClipped(C1, Name);
        writer.WriteBoolean(C2, IsExclusive);
        writer.WriteActions(C3, Waiters);
        writer.WriteInteger(C4, MoreWaiters);
        writer.WriteInteger(C5, Failed);
        writer.WriteInteger(C6, FailedForMs);
        writer.End(mark);
    }

    internal static HeldLock Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        HeldLock value = new(inner.ReadAction(C0), inner.ReadText(C1), inner.ReadBoolean(C2), inner.ReadActions(C3))
        {
            MoreWaiters = inner.ReadInteger(C4),
            Failed = inner.ReadInteger(C5),
            FailedForMs = inner.ReadInteger(C6),
        };
        inner.End();
        return value;
    }
}
