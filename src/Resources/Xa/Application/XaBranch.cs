using System.ComponentModel;
using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>
/// A branch of an atomic action at a database, worked in through a connection of the application (SEM-9). Managed mode:
/// its name carries its whole identity, the database's word is checked, no error of the second phase is swallowed.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class XaBranch : IDecidingBranch, IBlockingBranch
{
    private const int SettleTries = 5;
    private static readonly TimeSpan SettlePause = TimeSpan.FromMilliseconds(200);

    private readonly XaDatabase _database;
    private readonly DbConnection _inner;
    private readonly BranchMode _mode;
    private readonly IsolationLevel _level;
    private XaName _promised;
    private string _name;
    private DriverUse _use;
    private BranchNote _note;
    private PreparedSession _session;
    private Stage _stage = Stage.Active;
    private bool _isConnectionEnded;
    private volatile bool _isEnding;

    private XaBranch(
        XaDatabase database, DbConnection inner, XaName name, BranchMode mode, IsolationLevel level, DriverUse use)
    {
        _database = database;
        _inner = inner;
        _name = NativeNameOf(database, ref name);
        _promised = name;
        _mode = mode;
        _level = level;
        _use = use;
        _note = new BranchNote(DriverTraits.BackendOf(inner), 0);
        Branch = name.Branch;
        Connection = XaConnection.Of(this, inner, database.Time);
    }

    private enum Stage
    {
        Active,
        Prepared,
        Over,
    }

    /// <summary>The connection to work with.</summary>
    public XaConnection Connection { get; }

    /// <inheritdoc/>
    public string Database => _database.Name;

    /// <inheritdoc/>
    public BranchId Branch { get; }

    /// <inheritdoc/>
    public string Note => new BranchNote(_note.Backend, 0).ToString();

    /// <inheritdoc/>
    public bool IsReadOnly => _mode == BranchMode.ReadOnly;

    /// <summary>
    /// Where nothing was written, there may still be a notification, which is sent by COMMIT: not before the action is
    /// sure to be committed. A serializable transaction may be refused by its COMMIT, and so goes before.
    /// </summary>
    public bool CommitsLast =>
        _database.TwoPhase is { NotifiesAtCommit: true } && _level != IsolationLevel.Serializable;

    /// <summary>Why the branch was undone while the application worked in it; null: it was not.</summary>
    internal string? EndedBecause { get; set; }

    internal bool IsActive => _stage == Stage.Active && !_isEnding;

    private ISessionDialect Engine => _database.Engine;

    private XaDialect Dialect => _database.Dialect;

    /// <summary>The action, where it was opened in this process.</summary>
    private AtomicAction? Action { get; init; }

    /// <summary>The branch of a service's caller, where this one belongs to that.</summary>
    private BranchContext? Context { get; init; }

    private PoolTicket Ticket { get; init; } = null!;

    /// <summary>Opens a connection and begins a branch on it, for an action or for a service's branch.</summary>
    internal static async ValueTask<XaBranch> BeginAsync(
        XaDatabase database, XaName name, XaOpenOptions options, CancellationToken cancellation,
        AtomicAction? action = null, BranchContext? context = null)
    {
        XaBranch? branch = null;
        PoolQueue pool = options.Mode == BranchMode.ReadOnly ? database.ReadPool : database.Pool;
        (DbConnection inner, PoolTicket ticket) =
            await pool.OpenAsync(action ?? context ?? new object(), cancellation).ConfigureAwait(false);
        try
        {
            IManagerHost? host = action?.AtManager.Standalone is null ? database.Host : null;
            await (host?.BeforeUseAsync(database.Name, action, cancellation) ?? Task.CompletedTask)
                .ConfigureAwait(false);
            await (database.Registration?.RenewAsync(action, context, cancellation) ?? Task.CompletedTask)
                .ConfigureAwait(false);
            bool keeps = await database.KeepsStatementsInAsync(inner, cancellation).ConfigureAwait(false);
            await database.LookForPoolerAsync(inner, cancellation).ConfigureAwait(false);
            IsolationLevel level = await database.LevelAsync(inner, options, cancellation).ConfigureAwait(false);
            branch = new(database, inner, name, options.Mode, level, new DriverUse(Blocks: false, keeps))
            {
                Action = action,
                Context = context,
                Ticket = ticket,
            };
            if (database.Outcomes is { } table)
            {
                await branch.BeginLocalAsync(table, cancellation).ConfigureAwait(false);
                return ticket.Branch = branch;
            }

            string? tag = database.Sessions.Pins ? null : database.SessionTag;
            DbTransaction? own = await database.Dialect
                .BeginTaggedAsync(inner, branch._name, level, options.Mode, tag, cancellation)
                .ConfigureAwait(false);
            branch._use = branch._use with { Transaction = own };
            if (database.Dialect.MayLoseOnePhase(inner))
            {
                database.Decider.Refused(); // it may have been another server when its table was looked at
            }

            return ticket.Branch = branch;
        }
        catch (Exception e)
        {
            Refusal? copy = branch is null ? null : await branch.CopyShownByAsync(e).ConfigureAwait(false);
            if ((inner.State != ConnectionState.Open || DriverTraits.IsFatal(e))
                && DatabaseErrors.MayHaveEndedSession(e))
            {
                TransientErrors.Mark(e);
            }

            XaSessionEndedException? ended = branch?.Explain(e);
            await (branch?.Local is null ? Task.CompletedTask : branch.EndLocalAsync()).ConfigureAwait(false);
            await ticket.ReturnAsync(inner, isClean: branch is null).ConfigureAwait(false);
            if (copy is not null || ended is not null)
            {
                throw copy is not null ? new CcrRefusedException(copy, e) : ended!;
            }

            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask<bool> HasChangedAsync(CancellationToken cancellation)
    {
        try
        {
            return Local is not null || await Dialect.HasChangedAsync(_inner, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return true; // what is wrong, PREPARE says
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation)
    {
        if (_stage == Stage.Prepared)
        {
            return ApplicationVote.Ready(_note.ToString()); // the deciding database has declined, and the log decides
        }

        if (await RunFinalStatementAsync(cancellation).ConfigureAwait(false) is { } failed)
        {
            return ApplicationVote.Refused(failed);
        }

        if (!await IsReadyToEndAsync().ConfigureAwait(false))
        {
            return ApplicationVote.Refused((await LostAsync().ConfigureAwait(false)).Why!);
        }

        PrepareResult result = await Dialect
            .PrepareOwnAsync(_inner, _name, _mode, _database.Sessions, cancellation).ConfigureAwait(false);
        switch (result.Vote)
        {
            case BranchVote.Ready:
                (_stage, _session, _mayBePrepared) = (Stage.Prepared, result.Session, true);
                _note = result.Note with
                {
                    Timeline = await _database.TimelineAsync(_inner, result.Life, cancellation).ConfigureAwait(false),
                };
                return ApplicationVote.Ready(_note.ToString());
            case BranchVote.NoChange:
                await ReleaseAsync(isClean: true).ConfigureAwait(false);
                return ApplicationVote.NoChange;
            case BranchVote.Refused:
                Refusal why = await CopyShownByAsync(result.Exception).ConfigureAwait(false) ?? result.Refusal;
                await ReleaseAsync(isClean: true).ConfigureAwait(false);
                return ApplicationVote.Refused(Of(why));
            default:
                _note = result.Note;
                return ApplicationVote.Unknown(Of(result.Refusal));
        }
    }

    /// <inheritdoc/>
    public async ValueTask<DoneEnd> CommitAsync(CancellationToken cancellation)
    {
        EndResult result =
            await Dialect.EndPreparedAsync(_inner, _name, commits: true, _session, cancellation).ConfigureAwait(false);
        DoneEnd end = result.End switch
        {
            BranchEnd.Done => DoneEnd.Committed,
            BranchEnd.Unknown => DoneEnd.HandedOver,
            _ => await FateAsync(cancellation).ConfigureAwait(false) switch
            {
                TransactionFate.Committed => await CommittedByOtherAsync(cancellation).ConfigureAwait(false),
                TransactionFate.RolledBack => new DoneEnd(DoneOutcome.RolledBack,
                    $"the prepared branch {_name} was rolled back by somebody else before it was committed."),
                _ when OutcomeTable.MayDecide(_promised.DecidedBy) => DoneEnd.HandedOver, // any replica may commit it
                _ => DoneEnd.Hazard(
                    $"the prepared branch {_name} is missing, and Ccr did not finish it."),
            },
        };
        _mayBePrepared = end.Outcome == DoneOutcome.HandedOver;
        await ReleaseAsync(isClean: result.End == BranchEnd.Done).ConfigureAwait(false);
        return end;
    }

    /// <inheritdoc/>
    public async ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation)
    {
        if (_stage == Stage.Over)
        {
            return DoneEnd.RolledBack;
        }

        DoneEnd? damage = MayHaveCommittedEarly ? DoneEnd.Hazard(OwnCommit) : null;
        if (_isConnectionEnded && _stage != Stage.Prepared)
        {
            _stage = Stage.Over;
            _ = ReleaseLaterAsync();
            return damage ?? DoneEnd.RolledBack;
        }

        NoteFailedSession();
        await EndInterruptionsAsync().ConfigureAwait(false);
        await StopWorkAsync(cancels: true).ConfigureAwait(false);
        if (Local is not null)
        {
            return await RollbackLocalAsync().ConfigureAwait(false);
        }

        EndResult result = _stage == Stage.Prepared
            ? await Dialect.EndPreparedAsync(_inner, _name, commits: false, _session, cancellation)
                .ConfigureAwait(false)
            : await Dialect.RollbackAsync(_inner, _name, cancellation).ConfigureAwait(false);
        DoneEnd end = result.End switch
        {
            BranchEnd.Done => DoneEnd.RolledBack,
            // A transaction that was not prepared ends with its connection.
            BranchEnd.Unknown => _stage == Stage.Prepared ? DoneEnd.HandedOver : DoneEnd.RolledBack,
            _ when await FateAsync(cancellation).ConfigureAwait(false) == TransactionFate.Committed => new DoneEnd(
                DoneOutcome.Committed, $"the prepared branch {_name} was committed by somebody else."),
            _ => DoneEnd.RolledBack with { WasGone = true },
        };
        await ReleaseAsync(isClean: result.End == BranchEnd.Done).ConfigureAwait(false);
        return end.Outcome == DoneOutcome.RolledBack ? damage ?? end : end;
    }

    /// <inheritdoc/>
    public async ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation)
    {
        if (Local is not null)
        {
            return await CommitLocalAsync(action: null).ConfigureAwait(false);
        }

        if (!await IsReadyToCommitAloneAsync().ConfigureAwait(false))
        {
            return await LostAsync().ConfigureAwait(false);
        }

        long sent = _database.Time.GetTimestamp();
        OnePhaseResult result = await Dialect.CommitOnePhaseAsync(_inner, _name, _mode, _use, cancellation)
            .ConfigureAwait(false);
        return await EndAloneAsync(result, sent, cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public AloneEnd CommitAlone()
    {
        if (Local is not null)
        {
            return Blocking.Run(CommitLocalAsync(action: null));
        }

        if (!Blocking.Run(IsReadyToCommitAloneAsync()))
        {
            return Blocking.Run(LostAsync());
        }

        long sent = _database.Time.GetTimestamp();
        OnePhaseResult result = Blocking.Run(new ValueTask<OnePhaseResult>(
            Dialect.CommitOnePhaseAsync(_inner, _name, _mode, _use with { Blocks = true })));
        return Blocking.Run(EndAloneAsync(result, sent, CancellationToken.None));
    }

    private Task<Refusal?> CopyShownByAsync(Exception? error) =>
        TakenNames.OfBranchAsync(Action, _database, _inner, _name, error);

    private Refusal Of(Refusal why) => new(why.Code, $"{Database}: {why.Text}"
        + (why.Code == RefusalCode.Deadlock && NeedsSerializationAdvice ? $" {SerializationAdvice.Text}" : ""));

    internal static XaName NameOf(AtomicAction action, BranchId branch, XaDatabase? decider) =>
        new(action.Id, branch, action.Manager) { DecidedBy = decider?.Decider.Id ?? 0 };

    internal static XaName NameOf(BranchContext context, BranchId branch) =>
        new(context.Action, branch, context.Manager);
}
