using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Databases.Branches;
using Ccr.Databases.Contracts.Names;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>
/// A branch of an atomic action in a database, on a connection of the application (SEM-9). Its name has its whole
/// identity. Each response of the database is checked, and no error of the second phase is hidden.
/// </summary>
internal sealed partial class XaBranch
    : IDecidingBranch, IBlockingBranch, IRegisteredBranch, IObservableBranch, ISessionBranch, ISavepointBranch
{
    private readonly BranchKind _kind;
    private BranchEffects? _effects;

    private XaBranch(
        XaDatabase database, DbConnection inner, XaName name, BranchMode mode, IsolationLevel level, DriverUse use)
    {
        (Where, Inner, Name, Mode, Level, Branch) = (database, inner, name, mode, level, name.Branch);
        _kind = database.Outcomes is { } table ? new OnePhaseBranch(this, table) : new TwoPhaseBranch(this, use);
        TwoPhase?.SetName(name);
        ServerIds = new BranchNote(DriverTraits.BackendOf(inner), 0);
        Connection = XaConnection.Of(this, inner, database.Time);
        if (database.UseDriverCommands)
        {
            Effects?.HasUnseenSql = true;
        }
    }

    /// <summary>The connection to work with.</summary>
    public XaConnection Connection { get; }

    /// <inheritdoc/>
    public string Database => Where.Name;

    /// <inheritdoc/>
    public BranchId Branch { get; }

    /// <inheritdoc/>
    public string Note => new BranchNote(ServerIds.Backend, 0).ToString();

    /// <inheritdoc/>
    public bool IsReadOnly => Mode == BranchMode.ReadOnly;

    /// <summary>
    /// Where nothing was written, there may still be a notification, which is sent by COMMIT: not before the action is
    /// sure to be committed. A serializable transaction may be refused by its COMMIT, and so goes before.
    /// </summary>
    public bool CommitsLast =>
        Where.TwoPhase is { NotifiesAtCommit: true } && Level != IsolationLevel.Serializable;

    /// <summary>A standalone branch has a decider only after its database was listed there.</summary>
    bool IRegisteredBranch.IsRecovered =>
        Action is { } action && (action.AtManager.Standalone is not null || Where.IsRecoveredFor(action));

    bool IObservableBranch.MayBePrepared => TwoPhase is { MayBePrepared: true };

    Refusal? ISessionBranch.EndedByApplication => TwoPhase?.CheckForEarlyEnd();

    /// <inheritdoc/>
    public long? LockedAt => _effects?.LockedAt;

    /// <inheritdoc/>
    public CallName? Call { get; set; }

    long? IDecidingBranch.CallPlace => IsOfSlot && Where.Decider.Id != 0 ? Where.Host!.CallPlaceOf(Database) : null;

    /// <summary>Null for an engine without them. Most branches never need them.</summary>
    internal BranchEffects? Effects =>
        _effects ??= Where.TwoPhase?.AdvisoryLocks is { } locks ? new(this, locks) : null;

    internal XaDatabase Where { get; }

    internal DbConnection Inner { get; }

    internal XaName Name { get; set; }

    internal BranchMode Mode { get; }

    internal IsolationLevel Level { get; set; }

    /// <summary>The server's numbers for its session and its transaction.</summary>
    internal BranchNote ServerIds { get; set; }

    internal BranchStage Stage { get; set; }

    internal TwoPhaseBranch? TwoPhase => _kind as TwoPhaseBranch;

    internal OnePhaseBranch? OnePhase => _kind as OnePhaseBranch;

    internal LocalSession? Local => OnePhase?.Session;

    /// <summary>The action, where it was opened in this process.</summary>
    internal AtomicAction? Action { get; private init; }

    /// <summary>The branch of a service's caller, where this one belongs to that.</summary>
    internal BranchContext? Context { get; private init; }

    /// <summary>True in a PostgreSQL database of a replica, which may take part in calls without a log.</summary>
    internal bool IsOfSlot => Where is { SharesDecisions: true, IsOnePhase: false, TwoPhase.NamesAtPrepare: true }
        && Where.Host?.SlotOwner == Name.Manager;

    private TwoPhaseBranch Preparable =>
        TwoPhase ?? throw new NotSupportedException($"{Database} is a one-phase database, and cannot prepare.");

    private Guid DecisionKey => Call is null ? DecisionTable.KeyOf(Name) : CallKeys.KeyOf(Call);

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
            DriverTraits.RequireMembers(inner);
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
            await branch._kind.BeginAsync(cancellation).ConfigureAwait(false);

            // The branch's session is tagged by now. A replica that terminates the polling session terminates it too.
            await (action?.AtManager.Standalone?.ShowProcessAsync(database.Name, cancellation) ?? Task.CompletedTask)
                .ConfigureAwait(false);
            await (Savepoint.Of(name.Action)?.AddNewAsync(branch) ?? Task.CompletedTask).ConfigureAwait(false);
            return ticket.Branch = branch;
        }
        catch (Exception e)
        {
            Refusal? copy = branch?.TwoPhase is { } named
                ? await named.CopyShownByAsync(e).ConfigureAwait(false)
                : null;
            if ((inner.State != ConnectionState.Open || DriverTraits.IsFatal(e))
                && DatabaseErrors.MayHaveEndedSession(e))
            {
                TransientErrors.Mark(e);
            }

            XaSessionEndedException? ended = branch?.Explain(e);
            await (branch?.OnePhase?.EndAsync() ?? Task.CompletedTask).ConfigureAwait(false);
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
            return TwoPhase is null || (_effects is { MayNotify: true } && !CommitsLast)
                || await Where.Dialect.HasChangedAsync(Inner, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return true; // what is wrong, PREPARE says
        }
    }

    async ValueTask<bool> ISessionBranch.HasOnlyReadAsync(CancellationToken cancellation)
    {
        try
        {
            return TwoPhase is not null && _effects is not { MayNotify: true }
                && await IsReadyToEndAsync().ConfigureAwait(false)
                && await Where.Dialect.HasOnlyReadAsync(Inner, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e) || e is OperationCanceledException)
        {
            return false; // PREPARE reports the error
        }
    }

    /// <inheritdoc/>
    public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) =>
        Stage == BranchStage.Prepared ? new(ApplicationVote.Ready(ServerIds.ToString())) // the decider has declined
        : Connection.FinalStatement is null && TwoPhase is { } branch ? branch.PrepareAsync(cancellation)
        : FinishAndPrepareAsync(cancellation);

    /// <inheritdoc/>
    public ValueTask<DoneEnd> CommitAsync(CancellationToken cancellation) => Preparable.CommitAsync(cancellation);

    /// <inheritdoc/>
    public async ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation)
    {
        if (Stage == BranchStage.Over)
        {
            return DoneEnd.RolledBack;
        }

        DoneEnd? damage = TwoPhase?.Damage;
        if (_isConnectionEnded && Stage != BranchStage.Prepared)
        {
            Stage = BranchStage.Over;
            _ = ReleaseLaterAsync();
            return damage ?? DoneEnd.RolledBack;
        }

        NoteFailedSession();
        await EndInterruptionsAsync().ConfigureAwait(false);
        await StopWorkAsync(cancels: true).ConfigureAwait(false);
        if (_isLent && await TakeBackAsync(commits: false, cancellation).ConfigureAwait(false) is not null)
        {
            damage = TwoPhase!.Damage;
        }

        if (Stage == BranchStage.Active && IsConnected && Connection.RollbackStatement is { } cleaning)
        {
            await Sql.TryExecuteAsync(Inner, cleaning).ConfigureAwait(false);
        }

        DoneEnd end = await _kind.RollbackAsync(cancellation).ConfigureAwait(false);
        return end.Outcome == DoneOutcome.RolledBack ? damage ?? end : end;
    }

    /// <inheritdoc/>
    public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => Connection.RollbackStatement is null
        ? _kind.CommitAloneAsync(cancellation)
        : FinishAndCommitAloneAsync(cancellation);

    /// <inheritdoc/>
    public AloneEnd CommitAlone() => Connection.RollbackStatement is null
        ? _kind.CommitAlone()
        : Blocking.Run(FinishAndCommitAloneAsync(CancellationToken.None));

    /// <inheritdoc/>
    public bool DecidesFor(IApplicationBranch other) => other is XaBranch { Name.DecidedBy: not 0 } its
        && its.Name.DecidedBy == Where.Decider.InNames(OnePhase?.Decider?.Number ?? Where.Decider.KnownId)
        && Where.TwoPhase?.MayLoseOnePhase(Inner) != true
        && (LockedAt is null || !Where.Sessions.Pins); // after a failed COMMIT, a pooler would hand the locks on

    /// <inheritdoc/>
    public ValueTask<AloneEnd> DecideAsync(CancellationToken cancellation) =>
        Connection.FinalStatement is null && LockedAt is null
            ? _kind.DecideAsync(DecisionKey, cancellation)
            : FinishAndDecideAsync(cancellation);

    /// <summary>A service's replicas answer for the branches in the database of their log store.</summary>
    bool ISessionBranch.TryNameCaller(CallName call)
    {
        if (IsOfSlot && Where.Host!.Database == Database && call.CallerLog != 0)
        {
            TwoPhase!.SetName(Name with { DecidedBy = call.CallerLog, CallPlace = call.Place });
        }

        return Name.CallPlace is not null;
    }

    Task<bool> IObservableBranch.IsFinishedAsync() => PreparedCheck.IsGoneAsync(
        Where, found => Name.Action.Equals(found.Managed?.Action) && Branch.Equals(found.Managed?.Branch));

    Task<IBranchSavepoint> ISavepointBranch.SaveAsync(Savepoint savepoint) =>
        new BranchSavepoint(Connection).SaveAsync(savepoint);

    Task<DoneEnd> ISessionBranch.RollbackAgainAsync() =>
        TwoPhase?.RollbackAgainAsync() ?? Task.FromResult(DoneEnd.HandedOver);

    void ISessionBranch.NoteError(Exception error) => NoteError(error);

    /// <summary>Makes its transaction rollback-only.</summary>
    internal void Refuse(Refusal why)
    {
        Action?.State.CanOnlyRollBack(why);
        Context?.Refuse(why);
    }

    internal Refusal Of(Refusal why) => new(why.Code, $"{Database}: {why.Text}"
        + (why.Code == RefusalCode.Deadlock && NeedsSerializationAdvice ? $" {SerializationAdvice.Text}" : "")
        + (Context?.ServerOptions.Name is { } service && service != Database ? $" (at the service {service})" : ""));

    internal static XaName NameOf(AtomicAction action, BranchId branch, XaDatabase? decider) =>
        new(action.Id, branch, action.Manager) { DecidedBy = decider?.Decider.Id ?? 0 };

    internal static XaName NameOf(BranchContext context, BranchId branch) =>
        new(context.Action, branch, context.Manager);
}

internal enum BranchStage
{
    Active,
    Prepared,
    Over,
}
