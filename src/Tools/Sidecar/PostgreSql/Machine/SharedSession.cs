using System.Data;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar;

/// <summary>What the connections of a branch know of its session. Only the one whose turn it is changes it.</summary>
/// <param name="level">The isolation level of the branch.</param>
/// <param name="parameters">What the server has reported at the session's start.</param>
/// <param name="hasPooler">A pooler gives the session to others when the transaction ends.</param>
internal sealed class SharedSession(
    IsolationLevel level, IReadOnlyDictionary<string, string> parameters, bool hasPooler)
{
    private static readonly string[] SetByPooler =
        [SettingSql.ApplicationName, SettingSql.ClientEncoding, "datestyle", "timezone", "standard_conforming_strings"];

    public IsolationLevel Level { get; private set; } = level;

    /// <summary>Tells the branch its new level, and returns the savepoints that Ccr has in it.</summary>
    public Func<IsolationLevel, IEnumerable<string>> ChangeLevel { get; init; } = static _ => [];

    /// <summary>Tells the branch what its commit depends on, and which routines are called.</summary>
    public Action<CommitEffects, IEnumerable<string>> NoteEffects { get; init; } = static (_, _) => { };

    /// <summary>Gets the routines that a statement may call.</summary>
    public Action<string[]>? NoteRoutines { get; set; }

    /// <summary>The responses to Npgsql's own BEGIN, which come before those to the first connection.</summary>
    public int ForeignResponses { get; set; }

    public IReadOnlyDictionary<string, string> Parameters => parameters;

    public bool HasPooler => hasPooler;

    /// <summary>A pooler applies the sidecar's startup parameters by SET, so RESET would lose these values.</summary>
    public IReadOnlyDictionary<string, string> Defaults { get; } =
        SetByPooler.Where(name => hasPooler && parameters.ContainsKey(name)).ToDictionary(x => x, x => parameters[x]);

    /// <summary>The connection whose settings the session has.</summary>
    public ConnectionSettings? User { get; set; }

    /// <summary>The connection that has taken advisory locks of the session, and has not released them.</summary>
    public Stay? LockHolder { get; set; }

    public StatementTable Statements { get; } = new();

    public WriteSettings Writes { get; } = new();

    public ConstraintModes Constraints { get; } = new();

    /// <summary>The cursors that outlast their connection's turn.</summary>
    public Dictionary<string, Stay> HeldCursors { get; } = [];

    /// <summary>Until this is true, no statement of the sidecar may take a snapshot.</summary>
    public bool HasSnapshot { get; set; }

    /// <summary>True once the transaction has anything that a new one would lack.</summary>
    public bool HasBegun { get => field || HasSnapshot; private set; }

    /// <summary>True once a statement may have taken an advisory lock of the session.</summary>
    public bool HasLocks { get; set; }

    /// <summary>True once a connection has had a role or a read-only default, which the commit must not have.</summary>
    public bool HindersCommit { get; set; }

    /// <summary>Call it before the server gets a statement.</summary>
    public void Note(SqlStatement statement)
    {
        HasSnapshot |= statement.TakesSnapshot;
        HasBegun |= statement.Kind is SqlKind.Lock or SqlKind.SetConstraints;
        if (User is { } user)
        {
            Writes.Note(statement, user.Current);
        }

        if (statement is not { Commit: CommitEffects.None, Routines: [] })
        {
            NoteEffects(statement.Commit & (CommitEffects.Locks | CommitEffects.Notifies), statement.Routines);
            NoteRoutines?.Invoke(statement.Routines);
        }
    }

    /// <summary>The statements that replace an empty transaction. They undo all settings.</summary>
    public string[] BeginAgain(IsolationLevel stronger)
    {
        Level = stronger;
        string words = stronger == IsolationLevel.Serializable ? "SERIALIZABLE" : "REPEATABLE READ";
        return
        [
            "ROLLBACK AND CHAIN", $"SET TRANSACTION ISOLATION LEVEL {words}",
            .. ChangeLevel(stronger).Select(name => $"SAVEPOINT {name}"),
        ];
    }

    /// <summary>
    /// Cleans the session before PREPARE, if that cannot wait until the transaction has ended. Deferred triggers run
    /// first, while they still have the program's settings.
    /// </summary>
    public string? BeforeCommit() => hasPooler || HasLocks || HindersCommit || HeldCursors.Count > 0
        ? $"SET CONSTRAINTS ALL IMMEDIATE; {string.Join("; ", SettingSql.Reset(Defaults))}; CLOSE ALL; {LockSql.Keep}; "
            + $"{LockSql.Release}; DEALLOCATE ALL; DISCARD SEQUENCES"
        : null;

    /// <summary>Cleans a pooler's session of what a rollback leaves. The chain keeps the session for that.</summary>
    public string? BeforeRollback() =>
        hasPooler ? $"ROLLBACK AND CHAIN; {LockSql.Release}; DEALLOCATE ALL; DISCARD SEQUENCES" : null;
}
