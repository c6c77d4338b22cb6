using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Locks;

namespace Ccr.Resources.Files.Store;

/// <summary>What the store adds to the node's health report and to its list of transactions.</summary>
internal sealed partial class FileStore
{
    private const int HoldersReportedMax = 200;

    /// <inheritdoc cref="FileLockTable.HeldLocks"/>
    internal IReadOnlyList<HeldLock> HeldLocks() => _locks.HeldLocks();

    internal void ReadWaiters(HealthFindings findings)
    {
        foreach ((LockOwner holder, int waiters) in
            _locks.CountWaiters().OrderByDescending(one => one.Value).Take(HoldersReportedMax))
        {
            findings.Read(ReadingNames.FileWaiters, holder.Action.ToString(), waiters);
        }
    }
}
