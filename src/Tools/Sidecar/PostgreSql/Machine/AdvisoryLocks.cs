using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>A connection's advisory locks in a branch's session. They last until the real end of the branch.</summary>
internal sealed class AdvisoryLocks(Stay stay, Pipeline pipeline, Scripts scripts)
{
    /// <summary>The calls that have taken an advisory lock of the session, less those that have released one.</summary>
    private int _count;

    /// <summary>The server sees one session, so it would grant a lock that the other connection holds.</summary>
    public bool AreHeldByOther => Session.LockHolder is { IsClosed: false } holder && holder != stay;

    private SharedSession Session => stay.Session;

    private bool AreHeldAtHome => stay.Driver.Home is { Locks: > 0 };

    public SqlStatement? RejectionOf(SqlEffects effects) =>
        effects.Locks > 0 && (effects.Unlocks > 0 || effects.UnlocksAll)
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "This statement would release an advisory lock before the real commit. Use pg_advisory_xact_lock, or "
                + "unlock in a statement of its own.")
        : effects.Unlocks > _count && AreHeldAtHome
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "This connection has taken its advisory lock before it joined. Unlock after the transaction.")
        : effects.Locks > 0 && Session.HasPooler
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "An advisory lock of the session does not work behind a pooler. Use pg_advisory_xact_lock.")
        : null;

    /// <summary>True if the statement may ask for a lock that the connection's own session holds.</summary>
    public bool MayMeetOwn(SqlEffects effects) =>
        AreHeldAtHome && !stay.Driver.Start.IsOfReplica && effects is { Key: not null, Parameters.Encoded: not null };

    /// <summary>The branch's session would wait for the connection's own session, which cannot go on.</summary>
    public IEnumerable<Step> RejectOwn(SqlEffects effects)
    {
        yield return pipeline.AskWith(effects.Key!.FindIn(stay.Driver.Start.ProcessId), effects.Parameters);
        if (pipeline.Rows is not [])
        {
            yield return scripts.Reject(
                SqlStatement.NotSupported,
                "This connection has taken this advisory lock before it joined, so the transaction would wait for it. "
                + "Take the lock only inside the transaction, or only around it.");
        }
    }

    public Step Keep()
    {
        Session.HasLocks = true;
        Session.NoteEffects(CommitEffects.Locks, []);
        return pipeline.Ask(LockSql.Keep);
    }

    /// <summary>A rollback to a savepoint releases the kept locks, while the program still holds its own.</summary>
    public IEnumerable<Step> Note(SqlStatement statement, SqlEffects effects)
    {
        _count = effects.UnlocksAll ? 0 : Math.Max(0, _count + effects.Locks - effects.Unlocks);
        if (effects.Locks > 0 || (statement.Kind == SqlKind.RollbackTo && Session.HasLocks))
        {
            yield return Keep();
            _count = pipeline.Rows is ["0"] ? 0 : _count; // a try has failed
        }

        Session.LockHolder = _count > 0 ? stay : Session.LockHolder == stay ? null : Session.LockHolder;
    }

    public IEnumerable<Step> ReleaseAll()
    {
        if (_count > 0)
        {
            yield return pipeline.Ask(LockSql.Release);
            (_count, Session.LockHolder) = (0, null);
        }
    }

    /// <summary>The statements that release the locks of a closed connection. The transaction keeps them.</summary>
    public string[] ReleaseAbandoned()
    {
        bool areAbandoned = Session.LockHolder is { IsClosed: true };
        Session.LockHolder = areAbandoned ? null : Session.LockHolder;
        return areAbandoned ? [LockSql.Release] : [];
    }
}
