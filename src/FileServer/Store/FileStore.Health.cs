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

    /// <summary>Names each replaced journal, until the operator has removed it.</summary>
    internal void CheckJournal(HealthFindings findings)
    {
        foreach (string damaged in _state.DamagedJournals())
        {
            findings.Add(ProblemTable.JournalDamaged.Of(
                _options.Name,
                $"The journal of {_options.Name} was damaged, lost or put back from a copy, and has been replaced. "
                + "A commit that was under way may have changed only some of its files. Check the disk, and the "
                + $"transactions with damage or an unknown outcome. Then remove '{damaged}'.",
                findings.Ccrctl("node kept")));
        }
    }

    internal void ReadWaiters(HealthFindings findings)
    {
        foreach ((LockOwner holder, int waiters) in
            _locks.CountWaiters().OrderByDescending(one => one.Value).Take(HoldersReportedMax))
        {
            findings.Read(ReadingNames.FileWaiters, holder.Action.ToString(), waiters);
        }
    }
}
