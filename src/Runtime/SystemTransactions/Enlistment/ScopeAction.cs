using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;

namespace Ccr.SystemTransactions;

/// <summary>
/// The one delegate of a System.Transactions transaction: its atomic action. All is done in SinglePhaseCommit, which
/// the runtime calls when every volatile enlistment has prepared. No callback of the runtime throws, and an outcome
/// that is unknown is never answered: both would make drivers roll prepared branches back.
/// </summary>
internal sealed class ScopeAction : IPromotableSinglePhaseNotification, IDisposable
{
    /// <summary>What we are called among promoter types; nobody else can join as durable then.</summary>
    public static readonly Guid PromoterType = new("c6b1f0a2-5f0e-4f57-9a54-36b1d85d9e01");

    private readonly CcrTransactions _owner;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TransactionInformation _status;
    private readonly Lock _enlisting = new();
    private volatile Exception? _whyAborted;
    private volatile bool _isEnlisted;

    public ScopeAction(CcrTransactions owner, Transaction transaction, AtomicAction action)
    {
        _owner = owner;
        Transaction = transaction;
        Action = action;
        _status = transaction.TransactionInformation;
    }

    /// <summary>A clone of our own: the scope disposes of its one.</summary>
    public Transaction Transaction { get; }

    /// <summary>The atomic action.</summary>
    public AtomicAction Action { get; }

    /// <summary>What assisted mode needs; null in managed mode.</summary>
    public AssistedWork? Assisted { get; private set; }

    /// <summary>Completes when the commit or the rollback has finished here.</summary>
    public Task Ended => _ended.Task;

    /// <summary>
    /// In managed mode, the commit once it has begun. It ends after <see cref="Ended"/>, and outside the runtime's
    /// callbacks. So its waiter may continue on the same thread.
    /// </summary>
    public Task? Committing { get; set; }

    /// <summary>Null until the commit begins.</summary>
    public ScopeAnswer? Answer { get; private set; }

    /// <summary>In assisted mode, completes when the manager has the end of the commit. Valid after Ended.</summary>
    public Task HandOver { get; private set; } = Task.CompletedTask;

    /// <summary>Set by RunAsync when the application no longer uses the connections.</summary>
    public bool HasWorkEnded { get; set; }

    /// <summary>Set before it enters the <see cref="AssistedQueue"/>.</summary>
    public bool IsQueued { get => Volatile.Read(ref field); set => Interlocked.Exchange(ref field, value); }

    /// <summary>The error for work that finds the transaction rolled back.</summary>
    public TransactionAbortedException Aborted() => new(ErrorMessages.Over, _whyAborted);

    /// <summary>False while the work of RunAsync has not used Ccr.</summary>
    public bool IsEnlisted => _isEnlisted;

    /// <summary>The class of the first DbContext whose connection has enlisted by itself.</summary>
    public string? StockContext { get; set; }

    /// <summary>Set when a driver that has enlisted by itself was rejected.</summary>
    public string? DriverExplanation { get; private set; }

    /// <summary>True if drivers have enlisted by themselves, and a commit would make them prepare.</summary>
    public bool RejectsDrivers => Assisted is null && EnlistedDrivers.Count(Transaction) is { All: > 0 } drivers
        && (_isEnlisted || (UnjoinedScope.WouldPrepare(Transaction, drivers) && !_owner.AcceptsUnrecovered));

    /// <summary>Why a driver that has enlisted by itself is rejected.</summary>
    public string ExplainDriver() => DriverExplanation ??= ErrorMessages.DriverWithoutAssist(
        StockContext, EnlistedDrivers.NameOfDatabase(EnlistedDrivers.Of(Transaction)[0], _owner.Databases));

    /// <summary>
    /// Takes the drivers out of the commit of RunAsync, if it would reject them, and they have only read. Dispose of
    /// the result after the commit, so that their locks last as long as the transaction.
    /// </summary>
    public async ValueTask<EnlistedReaders?> TakeReadersAsync()
    {
        if (!RejectsDrivers || ScopeStatus.Of(_status) != TransactionStatus.Active)
        {
            return null;
        }

        if (await EnlistedReaders.FindWriterAsync(Transaction).ConfigureAwait(false) is { } writer)
        {
            throw new TransactionAbortedException(
                ErrorMessages.DriverInRun(StockContext, EnlistedDrivers.NameOfDatabase(writer, _owner.Databases))
                + (_isEnlisted ? "" : $" {ErrorMessages.ForTests}"));
        }

        return EnlistedReaders.TryTake(Transaction);
    }

    /// <summary>Returns why the transaction must not commit, if it has written only a part of its changes.</summary>
    public async ValueTask<Refusal?> FindUnsavedAsync() =>
        UnitOfWork.FindUnsaved(_status) is { } unsaved && await HasWrittenAsync().ConfigureAwait(false)
            ? unsaved
            : null;

    /// <summary>Enlists, once: nobody durable may be there.</summary>
    public void Enlist()
    {
        if (_isEnlisted)
        {
            return;
        }

        lock (_enlisting)
        {
            if (!_isEnlisted && !Transaction.EnlistPromotableSinglePhase(this, PromoterType))
            {
                throw new InvalidOperationException(ErrorMessages.SomebodyDurable);
            }
        }
    }

    /// <summary>
    /// Ends the empty action with its transaction, unless <see cref="Enlist"/> is called before. A driver that is alone
    /// in the transaction then commits in one phase, as it does in a scope.
    /// </summary>
    public void EndWithTransaction() => Transaction.TransactionCompleted += (_, ended) =>
    {
        if (!_isEnlisted)
        {
            if (ended.Transaction!.TransactionInformation.Status == TransactionStatus.Committed)
            {
                Action.State.Watch?.End(CcrOutcome.Committed([])); // the driver's failures count, so its commits must
            }

            _ = RollbackAsync(enlistment: null, isAbrupt: !HasWorkEnded);
        }
    };

    /// <summary>MySqlConnector throws if its connection is lost. The runtime then tells nobody else.</summary>
    public void EndAfterFailedDriver() => _ = RollbackAsync(enlistment: null, isAbrupt: false);

    /// <summary>The connection of one database, whose work is a branch of the action.</summary>
    public async ValueTask<XaConnection> OpenAsync(
        XaDatabase database, XaOpenOptions options, CancellationToken cancellation)
    {
        try
        {
            XaConnection connection = await Action.OpenAsync(database, options, cancellation).ConfigureAwait(false);
            connection.Scope = Transaction;
            return connection;
        }
        catch (Exception e) when (e is CcrRefusedException or InvalidOperationException)
        {
            throw new TransactionAbortedException(
                $"{database.Name}: {e.Message}", AbruptEnd.WhyAborted(Transaction) ?? _whyAborted ?? e);
        }
    }

    /// <summary>
    /// Names databases that stock drivers may work in; promotes at once, for the drivers read the name later.
    /// </summary>
    public void Assist(IReadOnlyList<XaDatabase> databases)
    {
        if (Assisted is { } already)
        {
            already.Add(databases);
            return;
        }

        if (EnlistedDrivers.Count(Transaction) is { All: > 0 })
        {
            throw new InvalidOperationException(ErrorMessages.AssistBeforeOpen);
        }

        Assisted = new AssistedWork(_owner, this, databases);
        Transaction.EnlistVolatile(Assisted.FirstPhase, EnlistmentOptions.None);
        Transaction.GetPromotedToken();
    }

    /// <inheritdoc/>
    void IPromotableSinglePhaseNotification.Initialize() => _isEnlisted = true;

    /// <inheritdoc/>
    byte[] ITransactionPromoter.Promote()
    {
        if (Assisted is null)
        {
            throw new TransactionPromotionException(ErrorMessages.NoSecondDurable);
        }

        Transaction.SetDistributedTransactionIdentifier(this, Assisted.Name);
        return System.Text.Encoding.UTF8.GetBytes(Action.Id.ToString());
    }

    /// <inheritdoc/>
    void IPromotableSinglePhaseNotification.SinglePhaseCommit(SinglePhaseEnlistment singlePhaseEnlistment)
    {
        Answer = new ScopeAnswer(_owner, Action, singlePhaseEnlistment);
        if (Action.IsOfScope && SocketThread.IsCurrent)
        {
            Answer.Aborted(ErrorMessages.OnSocketThread);
            _ = RollbackAsync(enlistment: null, isAbrupt: false);
            return;
        }

        if (Action.IsOfScope)
        {
            Action.State.CanOnlyRollBack(Blocking.Run(FindUnsavedAsync()));
        }

        if (Action.Callbacks is { } callbacks)
        {
            ScopeCallbacks.Commit(this, callbacks, Commit);
        }
        else
        {
            Commit();
        }
    }

    /// <summary>The drivers of a scope have already prepared, so only those of RunAsync can be asked.</summary>
    private async ValueTask<bool> HasWrittenAsync() =>
        Assisted is not null || await Action.Context.HasWrittenAsync().ConfigureAwait(false)
        || (!Action.IsOfScope && await EnlistedReaders.FindWriterAsync(Transaction).ConfigureAwait(false) is not null);

    private void Commit()
    {
        if (Assisted is null)
        {
            new ManagedCommit(_owner, this, Answer!).Run();
            return;
        }

        using (this)
        {
            AssistedCommit commit = new(_owner, Assisted, Answer!);
            commit.Run();
            HandOver = commit.HandOver;
        }
    }

    /// <inheritdoc/>
    void IPromotableSinglePhaseNotification.Rollback(SinglePhaseEnlistment singlePhaseEnlistment)
    {
        if (Assisted is null)
        {
            EnlistedDrivers.ExplainFailure(Transaction, ExplainDriver);
        }
        else
        {
            EnlistedDrivers.ExplainAssistedFailure(Transaction);
        }

        _ = RollbackAsync(singlePhaseEnlistment, isAbrupt: !HasWorkEnded && !AbruptEnd.IsEndOfScope(Transaction));
    }

    private async Task RollbackAsync(SinglePhaseEnlistment? enlistment, bool isAbrupt)
    {
        try
        {
            NoteRefusalOfDriver();
            if (isAbrupt)
            {
                _whyAborted = AbruptEnd.WhyAborted(Transaction); // a disposed transaction no longer says
                await AbruptEnd.EndAsync(this, _owner).ConfigureAwait(false);
            }

            await (Assisted?.RollbackAsync() ?? Action.RollbackAsync()).ConfigureAwait(false);
            if (Action.State.Outcome is { Damages.Count: > 0 } damaged)
            {
                _owner.Report(Action, damaged);
            }
        }
        catch (Exception e)
        {
            _owner.Log($"{Action.Id} could not be rolled back here; the manager does it. {e.Message}");
        }
        finally
        {
            if (enlistment is not null)
            {
                new ScopeAnswer(_owner, Action, enlistment).RolledBack();
            }

            Dispose();
        }
    }

    /// <summary>A driver that cannot prepare or commit tells only the runtime.</summary>
    private void NoteRefusalOfDriver()
    {
        if ((Assisted is not null || !_isEnlisted) && Action.State.Watch is { } watch
            && TransientErrors.CausesOf(AbruptEnd.WhyAborted(Transaction))
                .FirstOrDefault(static cause => cause is DbException || cause.Source == "Npgsql") is { } error)
        {
            watch.Note("", error);
            Assisted?.NoteError(error);
        }
    }

    /// <summary>It is over. Somebody may just be opening a connection: what he waits with needs no disposal.</summary>
    public void Dispose()
    {
        Assisted?.FirstPhase.LeaveGate();
        _owner.Ended(this);
        Transaction.Dispose();
        _ended.TrySetResult();
        if (IsQueued)
        {
            _owner.AssistedQueue.Leave(this);
        }
    }
}
