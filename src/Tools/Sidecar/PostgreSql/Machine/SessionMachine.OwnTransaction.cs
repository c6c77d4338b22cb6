using Ccr.Databases.Branches.Sharing;

namespace Ccr.Sidecar;

/// <content>
/// The driver's own transaction, which is a savepoint of the branch. A server would end more with it than a savepoint
/// does: local settings, portals and cursors. It would do so after each statement outside BEGIN, too.
/// </content>
internal sealed partial class SessionMachine
{
    private const string Save = $"SAVEPOINT {OwnName}", Release = $"RELEASE {OwnName}";
    private const string Undo = $"ROLLBACK TO {OwnName}", ReadOnly = "SET TRANSACTION READ ONLY";

    /// <summary>The driver's BEGIN and then its savepoints, each with the settings at that time.</summary>
    private readonly List<(string? Name, OwnSettings<string> Settings)> _savepoints = [];

    /// <summary>A server would count the statements before BEGIN in the same pipeline to that transaction.</summary>
    private bool _hasWorkBeforeBegin;

    /// <summary>True between the driver's own BEGIN and its end.</summary>
    public bool IsInOwnTransaction => _savepoints.Count > 0;

    private bool MustEndImplicitTransaction => HasTurn && !IsHome && !IsInOwnTransaction && !HasFailed
        && (!_settings.Locals.IsEmpty || _portals.Count > (_portals.ContainsKey("") ? 1 : 0));

    private IEnumerable<Step> RunOwn(SqlStatement statement)
    {
        if (statement.Kind == SqlKind.Commit && IsInOwnTransaction && HasFailed)
        {
            // PostgreSQL rolls back, and many drivers do not say so. The rest of the work must not commit without it.
            Violation ??= "The program has sent COMMIT after an error in its own transaction. To go on without that "
                + "work, send ROLLBACK.";
            statement = new(SqlKind.Rollback, "ROLLBACK");
        }

        if (statement.Kind == SqlKind.Rollback && (IsInOwnTransaction ? _hasWorkBeforeBegin : _exchange.HasExecuted))
        {
            yield return Reject(
                SqlStatement.EndsTransaction, "ROLLBACK cannot undo the statements that a pipeline has before BEGIN.");
        }

        yield return new(RaiseLevel(statement.Level));
        _isOwnReadOnly = statement.IsReadOnly || (_isOwnReadOnly && IsInOwnTransaction);

        // The server ends READ ONLY with the savepoint.
        switch (statement.Kind, IsInOwnTransaction)
        {
            case (SqlKind.Begin, false):
                yield return statement.IsReadOnly ? Ask(Save, ReadOnly) : Ask(Save);
                _savepoints.Add((null, _settings));
                _hasWorkBeforeBegin = _exchange.HasExecuted;
                break;
            case (SqlKind.Begin or SqlKind.SetTransaction, true):
                Warn(statement.Kind == SqlKind.Begin, "25001", "The driver's own transaction has already begun.");
                yield return statement.IsReadOnly ? Ask(ReadOnly) : Ask();
                break;
            case (SqlKind.Commit, true):
                yield return new(CommitOwn());
                break;
            case (SqlKind.Rollback, true):
                yield return new(RollBackOwn());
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
        string[] close = _session is { HasSnapshot: true, HeldCursors.Count: 0 } ? ["CLOSE ALL"] : [];
        ClosePortals();
        yield return Ask([.. close, .. UndoLocalSettings(), Release]);
        _savepoints.Clear();
        (_settings, _exchange.HasExecuted, HasGoneOn) = (_settings.Committed(), false, true);
    }

    private IEnumerable<Step> RollBackOwn()
    {
        yield return Ask(Undo, Release);
        (_settings, _exchange.HasExecuted) = (_savepoints[0].Settings, false);
        _savepoints.Clear();
        _portals.Clear();
        yield return _session.HasLocks ? KeepLocks() : default;
    }

    private IEnumerable<Step> EndImplicitTransaction()
    {
        ClosePortals();
        yield return Ask(UndoLocalSettings());
        _settings = _settings.Committed();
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

    private void NoteSavepoint(SqlKind kind, string name)
    {
        if (kind == SqlKind.Savepoint)
        {
            _savepoints.Add((name, _settings));
        }
        else if (_savepoints.FindLastIndex(one => one.Name == name) is > 0 and int index)
        {
            _settings = kind == SqlKind.RollbackTo ? _savepoints[index].Settings : _settings;
            index += kind == SqlKind.RollbackTo ? 1 : 0;
            _savepoints.RemoveRange(index, _savepoints.Count - index);
        }
    }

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
