using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>What is stored about the transaction of a prepared branch.</summary>
internal enum OutcomeKind
{
    /// <summary>A database has the commit decision. Recovery commits.</summary>
    DatabaseCommit,

    /// <summary>The log has a commit record. Recovery commits.</summary>
    LogCommit,

    /// <summary>The log has damage, or a manual decision.</summary>
    Held,

    /// <summary>Another node decides.</summary>
    InDoubt,

    /// <summary>The caller's database decides, which only the caller can read.</summary>
    Caller,

    /// <summary>A one-phase database decides, which only the application can read.</summary>
    OnePhase,

    /// <summary>The store does not have the branch's log.</summary>
    NoLog,

    /// <summary>The log cannot be read to its end.</summary>
    Unreadable,

    /// <summary>The store is an old copy. Recovery rolls back once an operator has accepted it.</summary>
    LostStart,

    /// <summary>
    /// Nothing has committed the transaction. Recovery rolls back, unless the slot's owner commits first.
    /// </summary>
    NoCommit,
}

/// <summary>A slot with the live records of its log, oldest first. They are null if the log is unreadable.</summary>
internal sealed record SlotRecords(SlotRow Row, IReadOnlyList<LogContent>? Live);

/// <summary>
/// Predicts what recovery does with a branch, for ccrctl orphans and ccrctl recover. It uses only what was read, and
/// writes no abort marker. The application simulator compares it with the end of each branch.
/// </summary>
/// <param name="Kind">The outcome.</param>
/// <param name="Record">The log record from which the outcome follows, or null.</param>
/// <param name="Decider">The database that has committed, or null.</param>
internal sealed record BranchOutcome(OutcomeKind Kind, LogContent? Record = null, string? Decider = null)
{
    /// <param name="action">The transaction. It may be null without a slot.</param>
    /// <param name="branches">The transaction's prepared branches that belong to one log.</param>
    /// <param name="slot">The slot of that log, or null.</param>
    /// <param name="decided">The database of each commit decision that was found.</param>
    public static BranchOutcome Of(
        AtomicActionId? action, IReadOnlyList<PreparedBranch> branches, SlotRecords? slot,
        IReadOnlyDictionary<Guid, string> decided)
    {
        string? decider = branches.Select(one => one.DecidedAt?.Action).OfType<Guid>()
            .Select(key => decided.GetValueOrDefault(key)).OfType<string>().FirstOrDefault();
        return slot?.Live?.LastOrDefault(record => ActionOf(record)?.Equals(action) == true) switch
        {
            _ when decider is not null => new(OutcomeKind.DatabaseCommit, Decider: decider),
            LogCommit commit => new(OutcomeKind.LogCommit, commit),
            LogReady ready => new(OutcomeKind.InDoubt, ready),
            { } other => new(OutcomeKind.Held, other),
            null when branches.Any(one => OutcomeTable.MayDecide(one.DecidedAt)) => new(OutcomeKind.OnePhase),
            null when slot is null => new(OutcomeKind.NoLog),
            null when branches.Any(one => one.Managed?.Call is not null) => new(OutcomeKind.Caller),
            null when slot.Live is null => new(OutcomeKind.Unreadable),
            null when branches.Any(one => StoreBranches.EpochOf(one, slot.Row.Log) > slot.Row.Epoch) =>
                new(OutcomeKind.LostStart),
            null => new(OutcomeKind.NoCommit),
        };
    }

    /// <summary>Returns the transaction of a record, or null if the record is about none.</summary>
    public static AtomicActionId? ActionOf(LogContent record) => record switch
    {
        LogReady ready => ready.Action,
        LogCommit commit => commit.Action,
        Heuristic heuristic => heuristic.Action,
        LogDamage damage => damage.Action,
        _ => null,
    };
}
