using Ccr.Databases.Engines.PostgreSql;
using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar;

/// <content>
/// The driver's own transaction, which is a savepoint of the branch. A server would end more with it than a savepoint
/// does: local settings, portals and cursors. It would do so after each statement outside BEGIN, too.
/// </content>
internal sealed partial class SessionMachine
{
    private const string Save = $"SAVEPOINT {OwnName}", Release = $"RELEASE {OwnName}";
    private const string Undo = $"ROLLBACK TO {OwnName}", ReadOnly = "SET TRANSACTION READ ONLY";

    private readonly Savepoints _own = new();

    /// <summary>True between the driver's own BEGIN and its end.</summary>
    public bool IsInOwnTransaction => _own.IsExplicit;

    private bool MustEndImplicitTransaction => _own.IsImplicit && !HasFailed
        && (!_settings.Locals.IsEmpty || _portals.Count > (_portals.ContainsKey("") ? 1 : 0));

    /// <summary>The server ends READ ONLY with the savepoint.</summary>
    private string[] Opening => _own.IsReadOnly ? [Save, ReadOnly] : [Save];

    /// <summary>Sets a savepoint ahead of a message outside BEGIN, without waiting for the response.</summary>
    private void BeginImplicit()
    {
        if (!IsHome && !_own.IsOpen && !HasFailed)
        {
            _own.Open(_settings);
            Post(Sender.Own, Opening);
        }
    }

    /// <summary>Sends RELEASE behind the program's last message. The next one waits, as it may need an undo.</summary>
    private void ReleaseImplicit(Sender sender)
    {
        Post(sender, [Release]);
        (_own.IsReleased, _holds) = (true, true);
    }

    /// <summary>Ends an implicit transaction that is over. The program does not wait for these statements.</summary>
    private void SettleImplicit()
    {
        if (!_own.IsImplicit || AwaitsServer || (!IsClosed && (_skips || _exchange.HasBound))
            || (HasFailed && !_isSynced))
        {
            return;
        }

        if (HasFailed && _own.CanUndo == true)
        {
            (_settings, HasFailed) = (_own.AtBegin, false);
            _portals.Clear();
            Ask(Sender.Sidecar, _session.HasLocks ? [Undo, Release, LockSql.Keep] : [Undo, Release]);
        }
        else if (!HasFailed && !_own.IsReleased)
        {
            Ask(Sender.Sidecar, [Release]);
        }

        _own.Clear();
        _holds = false;
    }

    private IEnumerable<Step> RunOwn(SqlStatement statement)
    {
        if (statement.Kind == SqlKind.Commit && IsInOwnTransaction && HasFailed)
        {
            // PostgreSQL rolls back, and many drivers do not say so. The rest of the work must not commit without it.
            Violation ??= "The program has sent COMMIT after an error in its own transaction. To go on without that "
                + "work, send ROLLBACK.";
            statement = statement with { Kind = SqlKind.Rollback, Text = "ROLLBACK" };
        }

        yield return new(RaiseLevel(statement.Level));
        switch (statement.Kind, IsInOwnTransaction)
        {
            case (SqlKind.Begin, false):
                yield return new(BeginOwn(statement.IsReadOnly));
                break;
            case (SqlKind.Begin or SqlKind.SetTransaction, true):
                Warn(statement.Kind == SqlKind.Begin, "25001", "The driver's own transaction has already begun.");
                _own.IsReadOnly |= statement.IsReadOnly;
                yield return statement.IsReadOnly ? Ask(ReadOnly) : Ask();
                break;
            case (SqlKind.Commit or SqlKind.Rollback, false) when statement.Chains:
                yield return Raise("25P01", $"{statement.Text} AND CHAIN can only be used in transaction blocks");
                break;
            case (SqlKind.Commit or SqlKind.Rollback, _) when _own.IsOpen:
                Warn(!IsInOwnTransaction, "25P01", "There is no transaction in progress.");
                yield return new(EndOwn(statement));
                break;
            case (SqlKind.DiscardAll, _):
                yield return IsInOwnTransaction ? Ask(statement.Text) : new(Discard()); // the server rejects the first
                break;
            case (SqlKind.Join, _):
                yield return Reject(
                    SqlStatement.NotSupported, "Only a connection with an ordinary user can set ccr_transaction.");
                break;
            default:
                Warn(true, "25P01", $"{statement.Text} has no effect without the driver's own BEGIN.");
                break;
        }

        ToProgram.Add(Backend.CommandComplete, statement.Text + "\0");
    }

    /// <summary>As on a server, the statements that a pipeline has before BEGIN belong to its transaction.</summary>
    private IEnumerable<Step> BeginOwn(bool isReadOnly)
    {
        yield return Ask([.. _own.IsOpen ? [] : (string[])[Save], .. isReadOnly ? [ReadOnly] : (string[])[]]);
        if (!_own.IsOpen)
        {
            _own.Open(_settings);
        }

        (_own.IsExplicit, _own.IsReadOnly) = (true, isReadOnly);
    }

    private IEnumerable<Step> EndOwn(SqlStatement statement)
    {
        bool isReadOnly = _own.IsReadOnly;
        yield return new(statement.Kind == SqlKind.Commit ? CommitOwn() : RollBackOwn());
        (_exchange.HasExecuted, HasGoneOn) = (false, HasGoneOn || statement.Kind == SqlKind.Commit);
        if (statement.Chains)
        {
            yield return new(BeginOwn(isReadOnly));
        }
    }

    /// <summary>Lets the server fail the statement, so that the error has its usual consequences.</summary>
    private Step Raise(string code, string why)
    {
        BeginImplicit();
        _session.HasSnapshot = true;
        return Ask($"DO $$BEGIN RAISE SQLSTATE '{code}' USING MESSAGE = {SettingSql.Literal(why)}; END$$");
    }

    private void Warn(bool applies, string code, string text)
    {
        if (applies)
        {
            ToProgram.AddReport("WARNING", code, text);
        }
    }

    /// <summary>CLOSE ALL also ends the cursors that a function has opened.</summary>
    private IEnumerable<Step> CommitOwn()
    {
        string[] close = IsInOwnTransaction && _session is { HasSnapshot: true, HeldCursors.Count: 0 }
            ? ["CLOSE ALL"]
            : [];
        _own.IsExplicit = false; // a COMMIT that fails ends the transaction too
        ClosePortals();
        yield return Ask([.. close, .. UndoLocalSettings(), Release]);
        _own.Clear();
        _settings = _settings.Committed();
    }

    private IEnumerable<Step> RollBackOwn()
    {
        yield return Ask(Undo, Release);
        _settings = _own.AtBegin;
        _own.Clear();
        _portals.Clear();
        yield return _session.HasLocks ? KeepLocks() : default;
    }

    private void ClosePortals()
    {
        foreach (string name in _portals.Keys.Where(name => name != "" && !_session.HeldCursors.ContainsKey(name)))
        {
            Send(new(Frontend.Close, Sender.Own), $"{Frontend.Portal}{name}\0");
        }

        _portals.Clear();
    }

    /// <summary>Outside BEGIN, a savepoint could undo the work of other connections.</summary>
    private SqlStatement? RejectionOfSavepoint(SqlStatement statement) =>
        statement.Kind is SqlKind.Savepoint or SqlKind.Release or SqlKind.RollbackTo && !IsInOwnTransaction
            ? SqlStatement.Reject("25P01", "A savepoint can only be used after the driver's own BEGIN.")
            : null;

    /// <summary>Outside its own transaction, a driver must see the status of autocommit.</summary>
    private void AddReady()
    {
        ReportParameters();
        char status = IsHome ? _status
            : !IsInOwnTransaction || IsDetached ? Backend.Idle
            : HasFailed ? Backend.InFailedTransaction
            : Backend.InTransaction;
        ToProgram.Add(Backend.ReadyForQuery, [(byte)status]);
    }
}
