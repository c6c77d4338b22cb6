using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// The connections of a transaction take its session in turn: for one exchange, or from BEGIN to COMMIT. Held cursors
/// and advisory locks outlast a turn, so another connection waits where it would meet them.
/// </content>
internal sealed partial class SessionMachine
{
    private readonly HashSet<string> _heldCursors = [];

    /// <summary>The calls that have taken an advisory lock of the session, less those that have released one.</summary>
    private int _locks;

    public bool HasTurn { get; private set; }

    /// <summary>The next message needs the session. The caller then calls <see cref="TakeTurn"/>.</summary>
    public bool WantsTurn { get; private set; }

    /// <summary>What the next message waits for in another connection, or null. Offer it again later.</summary>
    public string? BlockedBecause { get; private set; }

    /// <summary>Gives the session this connection's state. That costs no round trip of its own.</summary>
    public void TakeTurn(SharedSession session)
    {
        (_session, HasTurn, WantsTurn) = (session, true, false);
        if (session.User != this && (RejectionOfDefaults() ?? RejectionOfEncoding) is { } rejected)
        {
            Refuse(SqlStatement.NotSupported, rejected.Text);
        }
        else if (_phase == Phase.Starting)
        {
            Run(ApplyStartup(), Greet);
        }
        else
        {
            Ask(Sender.Sidecar, Adopt());
        }

        Advance();
    }

    /// <summary>Returns true if it has given its turn up.</summary>
    public bool TryEndTurn()
    {
        bool ends = HasTurn && IsIdle && !IsInScript && !_own.IsOpen && !_exchange.HasBound;
        HasTurn &= !ends;
        return ends;
    }

    /// <summary>The connection gets no further turn. Its statements get this error.</summary>
    public void GiveUp(string why, string? code = null)
    {
        Stop(code ?? EndedCode, why);
        Advance();
    }

    private Verdict AskForTurn()
    {
        WantsTurn = true;
        return Verdict.Wait;
    }

    /// <summary>Returns the statements that remove what another connection has left, and apply the settings.</summary>
    private List<string> Adopt()
    {
        CloseCursorsOfClosed();
        List<string> statements = _session.LockHolder is { IsClosed: true } ? [LockSql.Release] : []; // they are kept
        _session.LockHolder = statements is [] ? _session.LockHolder : null;
        (SessionMachine? last, _session.User) = (_session.User, this);
        if (last != this)
        {
            _session.Statements.Set("", PreparedStatement.Foreign);
            statements.AddRange(_session.Level.Satisfies(DefaultLevel) ? [] : _session.BeginAgain(DefaultLevel));
            statements.AddRange(last is null ? [] : Clean());
            statements.AddRange(ApplySettings());
        }

        return statements;
    }

    private void CloseCursorsOfClosed()
    {
        foreach ((string name, _) in _session.HeldCursors.Where(static one => one.Value.IsClosed).ToArray())
        {
            Send(new(Frontend.Close, Sender.Sidecar), $"{Frontend.Portal}{name}\0");
            _session.HeldCursors.Remove(name);
        }
    }

    /// <summary>Also removes what functions have left, and the value that lastval would return.</summary>
    private List<string> Clean()
    {
        List<string> statements = [.. SettingSql.Reset(_session.Defaults)];
        if (_session.HasSnapshot)
        {
            _session.Statements.RemoveNamed();
            statements.AddRange("DEALLOCATE ALL", "DISCARD SEQUENCES");
            statements.AddRange(_session.HeldCursors.Count == 0 ? ["CLOSE ALL"] : []);
        }

        return statements;
    }

    /// <summary>Does what DISCARD ALL does, which cannot run in the branch's transaction block.</summary>
    private IEnumerable<Step> Discard()
    {
        foreach (string name in _heldCursors.ToArray())
        {
            ForgetCursor(name);
            _portals[name] = SqlStatement.Plain;
        }

        ClosePortals();
        _statements.RemoveNamed();
        _settings = _startup;
        yield return Ask([.. Clean(), .. ApplySettings()]);
        if (_locks > 0)
        {
            yield return Ask(LockSql.Release);
            (_locks, _session.LockHolder) = (0, null);
        }
    }

    /// <summary>The server sees one session, so it would grant a lock that the other connection holds.</summary>
    private bool IsBlocked(SqlStatement statement)
    {
        if (BlockedBecause is not null)
        {
            CloseCursorsOfClosed();
        }

        BlockedBecause = statement.IsPlain || !HasTurn ? null : WhyBlocked(statement);
        return BlockedBecause is not null;
    }

    private string? WhyBlocked(SqlStatement statement) =>
        statement.Parts.Select(one => WhyBlocked(one.Statement)).FirstOrDefault(why => why is not null)
        ?? (EffectsOf(statement).NamesLock && _session.LockHolder is { IsClosed: false } holder && holder != this
                ? "Another connection of this transaction holds an advisory lock. Take locks on one connection."
            : statement.Kind is SqlKind.Declare or SqlKind.Fetch or SqlKind.CloseCursor
                && (statement.Name is { } name ? IsCursorOfOther(name) : _session.HeldCursors.Keys.Any(IsCursorOfOther))
                ? "Another connection of this transaction has that cursor open. Give each cursor its own name."
            : null);

    private bool IsCursorOfOther(string name) =>
        _session.HeldCursors.TryGetValue(name, out SessionMachine? owner) && owner != this;

    private void NoteCursor(string name, bool isHeld)
    {
        if (isHeld)
        {
            _heldCursors.Add(name);
            _session.HeldCursors[name] = this;
        }
        else
        {
            ForgetCursor(name); // a rollback may have ended a held one of this name
            _portals[name] = SqlStatement.Plain;
        }
    }

    /// <param name="name">A cursor or a portal that is closed. Null for all.</param>
    private void ForgetCursor(string? name)
    {
        foreach (string one in name is null ? [.. _heldCursors, .. _portals.Keys] : (string[])[name])
        {
            _portals.Remove(one);
            _ = _heldCursors.Remove(one) && _session.HeldCursors.Remove(one);
        }
    }

    private Step KeepLocks()
    {
        _session.HasLocks = true;
        _session.NoteEffects(CommitEffects.Locks, []);
        return Ask(LockSql.Keep);
    }

    /// <summary>A rollback to a savepoint releases the kept locks, while the program still holds its own.</summary>
    private IEnumerable<Step> NoteLocks(SqlStatement statement, SqlEffects effects)
    {
        _locks = effects.UnlocksAll ? 0 : Math.Max(0, _locks + effects.Locks - effects.Unlocks);
        if (effects.Locks > 0 || (statement.Kind == SqlKind.RollbackTo && _session.HasLocks))
        {
            yield return KeepLocks();
            _locks = _rows is ["0"] ? 0 : _locks; // a try has failed
        }

        _session.LockHolder = _locks > 0 ? this : _session.LockHolder == this ? null : _session.LockHolder;
    }
}
