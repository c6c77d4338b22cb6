using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The connection's own transaction, which is a savepoint of the branch. Outside BEGIN each exchange is one, so that an
/// error undoes only that exchange. A server would end more with it than a savepoint does: local settings, portals,
/// cursors, and the modes of constraints.
/// </summary>
internal sealed class OwnTransaction(
    Stay stay, Pipeline pipeline, ConnectionSettings settings, RoutineWatch watch, Cursors cursors, AdvisoryLocks locks)
{
    private const string Save = $"SAVEPOINT {Pipeline.OwnName}", Release = $"RELEASE {Pipeline.OwnName}";
    private const string Undo = $"ROLLBACK TO {Pipeline.OwnName}", ReadOnly = "SET TRANSACTION READ ONLY";

    /// <summary>True once the RELEASE of an implicit transaction is on its way.</summary>
    private bool _isReleased;

    /// <summary>Whether the first error of an implicit transaction is one to undo. Null without an error.</summary>
    private bool? _canUndo;

    private bool _mayHaveConstraints;

    public Savepoints Savepoints { get; } = new();

    public bool IsOpen => Savepoints.IsOpen;

    /// <summary>True between the driver's own BEGIN and its end.</summary>
    public bool IsExplicit { get; private set; }

    public bool IsImplicit => IsOpen && !IsExplicit;

    public bool IsReadOnly { get; private set; }

    /// <summary>The status that the connection's own session has last reported.</summary>
    public char StatusAtHome { get; set; } = Backend.Idle;

    /// <summary>True if a RELEASE alone cannot end the implicit transaction, so that it needs a script.</summary>
    public bool NeedsCommit => IsImplicit && !pipeline.HasFailed
        && (!settings.Current.Locals.IsEmpty || cursors.HasNamedPortal || ChecksConstraints);

    /// <summary>The statements that set the savepoint. The server ends READ ONLY with it.</summary>
    public string[] Opening => IsReadOnly || stay.Driver.Start.IsOfReplica ? [Save, ReadOnly] : [Save];

    private bool ChecksConstraints => _mayHaveConstraints && stay.Session.Constraints.AreChecked;

    /// <summary>Sets a savepoint ahead of a message outside BEGIN, without waiting for the response.</summary>
    public void BeginImplicit()
    {
        if (!stay.IsHome && !IsOpen && !pipeline.HasFailed)
        {
            Savepoints.Open(settings.Current);
            pipeline.Post(new(Frontend.Execute, Sender.Own), Opening);
        }
    }

    /// <summary>Call it before the server runs a statement.</summary>
    public void Note(SqlStatement statement)
    {
        BeginImplicit();
        _mayHaveConstraints |= IsOpen && (statement.MayWrite || statement.Kind == SqlKind.SetConstraints);
    }

    /// <summary>A conflict needs a new attempt. An error after the work's end is one that nobody has handled.</summary>
    public void Note(ServerError error, Sender sender)
    {
        if (IsImplicit)
        {
            _canUndo ??= !(error.IsConsequence || error.IsConflict || stay.IsClosed || sender == Sender.Sidecar);
        }
    }

    /// <summary>Sends RELEASE behind the program's last message. The next one waits, as it may need an undo.</summary>
    public void ReleaseImplicit(Sender sender)
    {
        watch.Check(sender);
        pipeline.Post(new(Frontend.Execute, sender), Release);
        (_isReleased, pipeline.Holds) = (true, true);
    }

    /// <summary>Ends an implicit transaction that is over. The program does not wait for these statements.</summary>
    public void SettleImplicit()
    {
        if (!IsImplicit || pipeline.AwaitsServer || (!stay.IsClosed && (pipeline.Skips || pipeline.HasBound))
            || pipeline is { HasFailed: true, IsSynced: false })
        {
            return;
        }

        if (pipeline.HasFailed && _canUndo == true)
        {
            pipeline.HasFailed = false;
            pipeline.Ask(Sender.Sidecar, stay.Session.HasLocks ? [Undo, Release, LockSql.Keep] : [Undo, Release]);
            NoteRollback();
        }
        else if (!pipeline.HasFailed && !_isReleased)
        {
            pipeline.Ask(Sender.Sidecar, [Release]);
        }

        Clear();
        pipeline.Holds = false;
    }

    /// <summary>Lets <see cref="SettleImplicit"/> release the savepoint, if that is enough.</summary>
    public Step EndImplicit() => NeedsCommit || (IsImplicit && watch.IsDue) ? new(Commit()) : default;

    /// <summary>As on a server, the statements that a pipeline has before BEGIN belong to its transaction.</summary>
    public IEnumerable<Step> Begin(bool isReadOnly)
    {
        IsReadOnly = isReadOnly;
        yield return pipeline.Ask(IsOpen ? Opening[1..] : Opening);
        if (!IsOpen)
        {
            Savepoints.Open(settings.Current);
        }

        IsExplicit = true;
    }

    public Step MakeReadOnly()
    {
        IsReadOnly = true;
        return pipeline.Ask(ReadOnly);
    }

    /// <summary>CLOSE ALL also ends the cursors that a function has opened.</summary>
    public IEnumerable<Step> Commit()
    {
        string[] close = IsExplicit && stay.Session is { HasSnapshot: true, HeldCursors.Count: 0 } ? ["CLOSE ALL"] : [];
        IsExplicit = false; // a COMMIT that fails ends the transaction too
        cursors.ClosePortals();
        if (ChecksConstraints && !_isReleased)
        {
            stay.Session.Note(ConstraintModes.Checking);
            watch.Prepare(ConstraintModes.Checking);
            yield return pipeline.Ask(stay.Session.Constraints.Check);
        }

        // The reading must precede the choice of the local settings to undo, which it may change.
        watch.Check(Sender.Own);
        yield return settings.Current.Locals.IsEmpty ? new(End(close)) : pipeline.Ask();
        yield return settings.Current.Locals.IsEmpty && _isReleased ? default : new(End(close));
        Clear();
    }

    public IEnumerable<Step> RollBack()
    {
        yield return pipeline.Ask(Undo, Release);
        NoteRollback();
        Clear();
        yield return stay.Session.HasLocks ? locks.Keep() : default;
    }

    /// <summary>Outside its own transaction, a driver must see the status of autocommit.</summary>
    public void AddReady()
    {
        stay.Driver.Parameters.Report(stay.ToProgram);
        char status = stay.IsHome ? StatusAtHome
            : !IsExplicit || stay.IsDetached ? Backend.Idle
            : pipeline.HasFailed ? Backend.InFailedTransaction
            : Backend.InTransaction;
        stay.ToProgram.Add(Backend.ReadyForQuery, [(byte)status]);
    }

    /// <summary>Ends a script that stands for a Query or a Sync.</summary>
    public void EndWithReady(bool hasFailed)
    {
        pipeline.EndExchange();
        AddReady();
    }

    /// <summary>Undoes the local settings that are known, and releases the savepoint unless that is done.</summary>
    private IEnumerable<Step> End(string[] close)
    {
        string[] undo = [.. settings.UndoLocals()];
        settings.Current = settings.Current.Committed();
        yield return pipeline.Ask(_isReleased ? undo : [.. close, .. undo, Release]);
        (_isReleased, _canUndo) = (true, false);
        if (undo is not [])
        {
            watch.ForgetAll();
        }
    }

    private void NoteRollback()
    {
        settings.Current = Savepoints.AtBegin;
        cursors.Portals.Clear();
        watch.ForgetAll();
    }

    private void Clear()
    {
        Savepoints.Clear();
        (IsExplicit, IsReadOnly, _isReleased, _canUndo, _mayHaveConstraints) = (false, false, false, null, false);
    }
}
