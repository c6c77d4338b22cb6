using Ccr.Client;
using Ccr.Databases.Contracts;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches;

/// <summary>
/// The advisory locks and notifications of a branch. Its commit ends the first and sends the second, and neither may
/// happen before the other databases have committed (docs/internals/adr/0012).
/// </summary>
internal sealed class BranchEffects(XaBranch branch, AdvisoryLockSql locks)
{
    private static readonly Refusal EndsEarly = new(RefusalCode.WrongState,
        "A read-only branch ends before the others commit, so its advisory lock or its notification would not wait for "
        + "them. Open this database for writing, or use another one for that.");

    private static readonly Refusal LockBehindPooler = new(RefusalCode.WrongState,
        "Behind a pooler, a one-phase database cannot keep an advisory lock until the other databases have committed. "
        + "Take the lock in one of those, or connect without the pooler.");

    private CommitEffects _named;

    /// <summary>The routines that the SQL has called. The catalog shows what they may do.</summary>
    private HashSet<string>? _routines;
    private long _namedLockAt;
    private bool _hasCopiedLocks, _isChecked;

    /// <summary>True if the application may have sent SQL that Ccr has not seen.</summary>
    public bool HasUnseenSql { get; set; }

    /// <inheritdoc cref="ISessionBranch.LockedAt"/>
    public long? LockedAt { get; private set; }

    /// <summary>False until <see cref="CheckAsync"/>.</summary>
    public bool MayNotify { get; private set; }

    /// <summary>The only branch of a transaction waits for nothing.</summary>
    public bool MustBeChecked => !_isChecked
        && ((_named & (CommitEffects.Locks | CommitEffects.Notifies)) != 0 || _hasCopiedLocks || _routines is not null
            || HasUnseenSql)
        && branch.Action is not { AtManager.HasServers: false, Enlisted.All: [_], Enlisted.Aside: null };

    /// <summary>Makes the locks outlast the deciding commit.</summary>
    public string Hold => locks.Hold;

    private XaDatabase Database => branch.Where;

    /// <summary>Called before a statement of the application.</summary>
    public void Note(CommitEffects effects, IEnumerable<string> routines)
    {
        foreach (string name in routines.Where(static one => !one.StartsWith("pg_", StringComparison.Ordinal)))
        {
            (_routines ??= []).Add(name);
        }

        if (effects.HasFlag(CommitEffects.Locks) && !_named.HasFlag(CommitEffects.Locks))
        {
            _namedLockAt = Database.Time.GetTimestamp();
        }

        _named |= effects;
    }

    /// <summary>The same for a command or a batch. A lock that it releases lasts for the transaction.</summary>
    public async ValueTask<bool> NoteAsync(SettingEffects effects, bool blocks, CancellationToken cancel)
    {
        Note(effects.Commit, effects.Calls.Keys);
        if (effects.Commit.HasFlag(CommitEffects.Unlocks) && !DriverTraits.HasFailed(branch.Inner))
        {
            _hasCopiedLocks = true;
            await new SettingsSession(branch.Inner, blocks, cancel).QueryAsync(locks.Keep).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Finds what the commit has to take care of. Returns why it cannot, or null.</summary>
    public async ValueTask<Refusal?> CheckAsync(CancellationToken cancel)
    {
        _isChecked = true;
        SettingsSession session = new(branch.Inner, Blocks: false, cancel);
        if (_routines is not null)
        {
            _named |= (await Database.Engine.SessionSettings!.CatalogAsync(Database, session).ConfigureAwait(false))
                .CommitEffectsOf(_routines);
        }

        MayNotify = _named.HasFlag(CommitEffects.Notifies) || HasUnseenSql;
        if (_hasCopiedLocks)
        {
            await session.QueryAsync($"{locks.Keep}; {locks.Release}").ConfigureAwait(false);
        }

        if ((_named.HasFlag(CommitEffects.Locks) || HasUnseenSql)
            && await session.QueryAsync(locks.Find(Database.SessionTag, !branch.IsReadOnly)).ConfigureAwait(false)
                is [_])
        {
            LockedAt = _namedLockAt;
        }

        bool othersWrite = branch.Action is not { AtManager.HasServers: false } action
            || action.Enlisted.All.Any(one => one != branch && !one.IsReadOnly);
        return !othersWrite ? null
            : branch.IsReadOnly && (LockedAt is not null || _named.HasFlag(CommitEffects.Notifies)) ? EndsEarly
            : LockedAt is not null && Database is { IsOnePhase: true, Sessions.Pins: true } ? LockBehindPooler
            : null;
    }

    /// <summary>Undoes <see cref="Hold"/>, for a branch that is prepared. PREPARE reports a failure.</summary>
    public Task StopHoldingAsync() => Sql.TryExecuteAsync(branch.Inner, $"{locks.Keep}; {locks.Release}");

    /// <summary>The driver would keep the session's locks until its next use. Returns false after a failure.</summary>
    public Task<bool> ReleaseAsync() =>
        (LockedAt is not null || _named.HasFlag(CommitEffects.LocksSession)) && !Database.Sessions.Pins
            ? Sql.TryExecuteAsync(branch.Inner, locks.Release)
            : Task.FromResult(true);
}
