using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// A transaction has a read lock on a whole database, for which a writer's commit must wait. That writer has prepared
/// its other branches by then, and may be in another process.
/// </summary>
/// <param name="Reader">The transaction.</param>
/// <param name="Branch">The transaction's read-only branch in that database.</param>
internal sealed record ReadLockWait(OpenTransaction Reader, XaBranch Branch)
{
    /// <summary>Returns the wait if the ticket may hold such a read lock, and otherwise null.</summary>
    public static ReadLockWait? Of(PoolTicket ticket) =>
        ticket.Branch is { IsReadOnly: true, IsActive: true, Where.Local.HasOneWriter: true } branch
            ? new(ticket.Transaction, branch)
            : null;

    /// <summary>Makes the reader a victim if its session waits for the writer. Returns true if so.</summary>
    /// <param name="waiting">The reader's branch in another database, which has a slow statement.</param>
    /// <param name="waits">The lock waits of that database.</param>
    public async Task<bool> TryEndAsync(XaBranch waiting, List<LockWait> waits)
    {
        List<string> blockers = LockWait.Reach(waits, [waiting.LockOwners[0]])[1..];
        bool waitsForCommit = blockers.Exists(LockWait.IsPrepared)
            || blockers.Intersect(Branch.Where.Outcomes!.Writer?.LockOwnersIn(waiting.Where) ?? []).Any();
        Refusal why = new(RefusalCode.Deadlock,
            $"Deadlock across databases: {Reader.Name} waits in {waiting.Database} for a transaction whose commit "
            + $"waits in {Branch.Database} for its read lock. {Reader.Name} is the victim, and is rolled back. Retry "
            + $"it, as RunAsync does, or put {Branch.Database} into WAL mode, where readers block no commit.");
        try
        {
            return waitsForCommit && await Branch.Local!.BlocksCommitAsync(Branch.Where.ReadPool.Driver)
                .ConfigureAwait(false) && Reader.TryMakeVictim(why);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            return false; // the next round checks again
        }
    }
}
