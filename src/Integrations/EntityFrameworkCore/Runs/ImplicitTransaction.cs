using System.Data.Common;
using System.Runtime.ExceptionServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Databases.Branches.Application;
using Microsoft.EntityFrameworkCore;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// The transaction that a context has in RunAsync without BeginTransaction. It starts when the context first opens its
/// connection there, and it ends with RunAsync.
/// </summary>
/// <param name="context">The context.</param>
/// <param name="run">The RunAsync.</param>
/// <param name="outer">The context's transaction in an outer RunAsync, which an inner scope has suppressed.</param>
internal sealed class ImplicitTransaction(ContextRuns context, RunMembers run, ImplicitTransaction? outer)
    : ContextTransaction(context), IRunMember
{
    private readonly RunTransaction _transaction = new(() => context.Connection.DbConnection, run);
    private readonly DbContext _owner = context.Connection.Context;
    private DateTimeOffset? _committingSince;
    private Exception? _failureAtDisposal;
    private Savepoint? _startedIn;
    private bool _hasEnded;
    private volatile bool _isDisposed;

    public override Guid TransactionId { get; } = Guid.NewGuid();

    public override DbTransaction Instance => _transaction;

    public RunMembers Run => run;

    public bool HasStarted { get; private set; }

    /// <summary>True once the context has tracked an entity in the work.</summary>
    public bool HasTracked { get; set; }

    /// <summary>True while all that the context has done is in nested transactions which were rolled back.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>
    /// True if it has started in the work of a savepoint that was rolled back. That has also undone what the
    /// interceptors did at the start, such as SET LOCAL, so the context's next use starts another transaction.
    /// </summary>
    public bool WasUndone => _startedIn is { IsUndone: true };

    /// <summary>The context's earlier transaction in this work, which was undone.</summary>
    public ImplicitTransaction? Replaced { get; init; }

    /// <summary>False if it was only looked at, as EF Core does when the context returns to its pool.</summary>
    public bool HasWorked => HasStarted || HasTracked || Replaced is not null;

    public NestedTransaction? Nested { get; set; }

    /// <summary>This transaction and the outer ones, as far as their work still runs.</summary>
    public ImplicitTransaction? Open => run.IsOpen ? this : outer?.Open;

    public ImplicitTransaction? Outer => outer?.Open;

    /// <summary>
    /// A pooled context may serve another request once it is returned, or once its request has ended.
    /// </summary>
    private bool IsPooled { get; } = context.Connection.Context.ContextId.Lease > 0;

    /// <summary>Called before each statement. The first one starts the transaction.</summary>
    public Task UseAsync(bool blocks, CancellationToken cancellation)
    {
        IsAbandoned = false;
        return HasStarted ? Task.CompletedTask : StartAsync(blocks, cancellation);
    }

    public async Task BeforeCommitAsync(CancellationToken cancellation)
    {
        if (_failureAtDisposal is { } failure && !WasUndone)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        if (!_isDisposed)
        {
            await StartIfTrackingAsync(cancellation).ConfigureAwait(false);
            await CommittingAsync(cancellation).ConfigureAwait(false);
        }

        if (_transaction.IsRolledBack)
        {
            throw new TransactionAbortedException(
                $"The work has rolled back the CurrentTransaction of {_owner.GetType().Name}, which stands for the "
                + "whole RunAsync. Nothing was committed. To undo only a part, call BeginTransaction.");
        }
    }

    /// <summary>
    /// Raises TransactionCommitting while the context can still be used. An error fails the work at its end, because
    /// the disposal may be on the way of another exception.
    /// </summary>
    public async Task DisposingAsync()
    {
        try
        {
            Func<Task> raise = () => CommittingAsync(CancellationToken.None);
            await (RunMembers.Current == run ? raise() : run.StartInWork(raise)).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _failureAtDisposal = e;
        }
    }

    /// <summary>Called when the context has been disposed of, or returned to its pool.</summary>
    public void Disposed() => _isDisposed = true;

    public async Task EndedAsync(RunOutcome outcome)
    {
        if (!HasStarted || Interlocked.Exchange(ref _hasEnded, true))
        {
            return;
        }

        bool mayBeReused = IsPooled && (_isDisposed || !outcome.IsAwaited);
        EventSubject subject = mayBeReused ? Subject with { Connection = Context.WithoutContext } : Subject;
        try
        {
            using IDisposable? outside = RunMembers.IsWithoutFlow ? null : CcrAmbient.EnterNothing();
            if (Nested is not null && !_isDisposed)
            {
                await Nested.DisposeAsync().ConfigureAwait(false);
            }

            await RaiseAsync(WasUndone || IsAbandoned ? outcome with { HasCommitted = false } : outcome, subject)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            ContextLog.InterceptorFailed(Context.Events.Logger.Logger, e, _owner.GetType().Name);
        }
    }

    protected override Task CommitAsync(bool blocks, CancellationToken cancellation) => Done(_transaction.Commit)();

    protected override Task RollBackAsync(bool blocks) => Done(_transaction.Rollback)();

    /// <summary>EF Core disposes of the current transaction whenever it opens or closes the connection.</summary>
    protected override Task DisposeAsync(bool blocks) => Task.CompletedTask;

    protected override async Task StepAsync(
        SavepointStep step, Func<Task> operation, string name, bool blocks, CancellationToken cancellation = default)
    {
        await Context.OpenAsync(blocks, cancellation).ConfigureAwait(false);
        bool mustRelease = name == RunTransaction.SaveName && step != SavepointStep.RollBack;
        try
        {
            await UseAsync(blocks, cancellation).ConfigureAwait(false);
            await base.StepAsync(step, operation, name, blocks, cancellation).ConfigureAwait(false);
            mustRelease &= step == SavepointStep.Release;
        }
        finally
        {
            // Other connections wait for a save, so an interceptor must not keep its savepoint from being released.
            if (mustRelease && _transaction.IsSaving())
            {
                await _transaction.ReleaseAsync(name, CancellationToken.None).ConfigureAwait(false);
            }

            await Context.CloseAsync(blocks).ConfigureAwait(false);
        }
    }

    private async Task StartAsync(bool blocks, CancellationToken cancellation)
    {
        Savepoint.Current?.ThrowIfUndone();
        if (Replaced is { } undone)
        {
            await undone.EndedAsync(new RunOutcome(HasCommitted: false, Error: null, IsAwaited: true))
                .ConfigureAwait(false);
        }

        (HasStarted, _startedIn) = (true, Savepoint.Current);
        try
        {
            await Context.Events.StartAsync(Subject, blocks, cancellation).ConfigureAwait(false);
        }
        catch
        {
            (HasStarted, _startedIn) = (false, null);
            throw;
        }
    }

    /// <summary>A work that has only added entities may leave their save to an interceptor.</summary>
    private async Task StartIfTrackingAsync(CancellationToken cancellation)
    {
        if (HasTracked && !HasStarted && Context.Events.HasInterceptor)
        {
            await Context.OpenAsync(blocks: false, cancellation).ConfigureAwait(false);
            await Context.CloseAsync(blocks: false).ConfigureAwait(false);
        }
    }

    private async Task CommittingAsync(CancellationToken cancellation)
    {
        if (Nested is not null)
        {
            await Nested.DisposeAsync().ConfigureAwait(false); // it was never committed
        }

        if (!HasStarted || WasUndone || IsAbandoned || _committingSince is not null || _transaction.IsRolledBack)
        {
            return;
        }

        _committingSince = DateTimeOffset.UtcNow;
        if (!await Context.Events.CommittingAsync(Subject, cancellation).ConfigureAwait(false)
            && !_transaction.IsCommitted)
        {
            throw new TransactionAbortedException(
                $"An interceptor of {_owner.GetType().Name} has suppressed the commit in TransactionCommitting, so "
                + "nothing was committed.");
        }
    }

    private async Task RaiseAsync(RunOutcome outcome, EventSubject subject)
    {
        if (outcome.HasCommitted == true)
        {
            await Context.Events.CommittedAsync(subject, _committingSince ?? DateTimeOffset.UtcNow)
                .ConfigureAwait(false);
            return;
        }

        if (outcome.Error is { } error && _committingSince is { } since)
        {
            await Context.Events.FailedAsync(subject, "Commit", error, since, blocks: false).ConfigureAwait(false);
        }

        if (outcome.HasCommitted == false)
        {
            await Context.Events.RolledBackAsync(subject).ConfigureAwait(false);
        }
    }
}
