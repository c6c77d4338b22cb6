using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client;
using Ccr.EntityFrameworkCore.Runs;
using Ccr.EntityFrameworkCore.Tracking;
using Ccr.Protocol.Messages;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.EntityFrameworkCore;

/// <summary>Adds a context to each transaction and each attempt of RunAsync that uses it.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public events cannot be subscribed to from the options.")]
internal sealed class ContextTracker(IServiceProvider services) : LocalViewListener, IResettableService, IDisposable
{
    /// <summary>The last attempt, and the outer attempts that still run. An inner one may be under Suppress.</summary>
    private readonly List<AttemptChanges> _attempts = [];
    private ContextChanges? _last;
    private bool _isRestoring;

    /// <summary>Changes when the context is disposed of, or returns to its pool.</summary>
    public object Lease { get; private set; } = new();

    private IStateManager Entries => field ??= services.GetRequiredService<IStateManager>();

    public static void AddTo(IServiceCollection all)
    {
        all.AddScoped<ContextTracker>();
        all.Insert(0, ServiceDescriptor.Scoped<IResettableService>( // before EF Core forgets the entities
            static context => context.GetRequiredService<ContextTracker>()));
        all.AddScoped<ILocalViewListener>(static context => context.GetRequiredService<ContextTracker>());
    }

    /// <summary>Called when the context uses its connection in a transaction.</summary>
    public void OnUse()
    {
        if (RunAttempt.Current is not null)
        {
            JoinAttempt(Entries, tracking: null);
        }

        // A query that returns only tracked entities changes no state.
        if (Entries.Count > 0)
        {
            JoinUnit(changing: null, tracking: null);
        }
    }

    /// <summary>The program has rolled back the context's own transaction, and so has given up its changes.</summary>
    public void OnOwnRollback() => _last?.ExcuseUnsaved();

    /// <summary>Attaches entities again after a rollback, which is no change by the work.</summary>
    public void Restore(Action attach)
    {
        _isRestoring = true;
        try
        {
            attach();
        }
        finally
        {
            _isRestoring = false;
        }
    }

    public override void StateChanging(InternalEntityEntry entry, EntityState newState)
    {
        if (_isRestoring)
        {
            return;
        }

        InternalEntityEntry? tracking = entry.EntityState == EntityState.Detached ? entry : null;
        JoinAttempt(entry.StateManager, tracking);
        if (Savepoint.Current is not null)
        {
            JoinUnit(entry, tracking)?.OnStateChanging(tracking);
        }
    }

    /// <summary>An entity from a query gets only this call.</summary>
    public override void StateChanged(InternalEntityEntry entry, EntityState oldState, bool fromQuery)
    {
        if (!_isRestoring)
        {
            InternalEntityEntry? tracking = oldState == EntityState.Detached ? entry : null;
            JoinAttempt(entry.StateManager, tracking);

            // The running code may have lost the attempt's flow, so each running attempt is told.
            foreach (AttemptChanges attempt in _attempts)
            {
                if (!attempt.Attempt.HasEnded)
                {
                    attempt.OnStateChanged(entry, oldState);
                }
            }

            JoinUnit(entry, tracking)?.OnStateChanged(entry, oldState);
        }

        base.StateChanged(entry, oldState, fromQuery);
    }

    public void ResetState()
    {
        _last?.OnDisposing();
        _attempts.Clear();
        (_last, Lease) = (null, new());
    }

    public Task ResetStateAsync(CancellationToken cancellationToken = default)
    {
        ResetState();
        return Task.CompletedTask;
    }

    public void Dispose() => ResetState();

    /// <summary>
    /// Fails the transaction if a context that joins after a savepoint's rollback has changes. The savepoint did not
    /// know this context, so a change may come from the undone work.
    /// </summary>
    private static void RejectOlderChanges(
        IStateManager entries, InternalEntityEntry? tracking, TransactionContext transaction)
    {
        if (UnsavedChanges.AreIn(entries.Entries.Where(one => one != tracking)))
        {
            Refusal why = new(
                RefusalCode.Resource,
                $"The {entries.Context.GetType().Name} has a changed entity from before the transaction. The failed "
                + "work of RunInSavepointAsync may have made that change, so the whole transaction is rolled back. "
                + "Load the entities inside the transaction, and call ChangeTracker.Clear() between transactions.");
            transaction.ForbidCommit(why);
            throw new TransactionAbortedException(why.Text);
        }
    }

    private void JoinAttempt(IStateManager entries, InternalEntityEntry? tracking)
    {
        if (RunAttempt.Current is not { } attempt || (_attempts is [.., { } latest] && latest.Attempt == attempt))
        {
            return;
        }

        AttemptChanges? last = _attempts.LastOrDefault();
        _attempts.RemoveAll(static one => one.Attempt.HasEnded);
        if (!_attempts.Exists(one => one.Attempt == attempt))
        {
            _attempts.Add(new AttemptChanges(this, entries, attempt, tracking, last));
        }
    }

    private ContextChanges? JoinUnit(InternalEntityEntry? changing, InternalEntityEntry? tracking)
    {
        if (UnitOfWork.Current is not { } unit)
        {
            return null;
        }

        IStateManager entries = changing?.StateManager ?? Entries;
        if (_last is null)
        {
            // The context drops these handlers at its disposal, and when it returns to its pool.
            entries.Context.SavingChanges += (_, _) => _last?.IsSaving = true;
            entries.Context.SavedChanges += (_, saved) => _last?.OnSaved(!saved.AcceptAllChangesOnSuccess);
            entries.Context.SaveChangesFailed += (_, _) => _last?.OnSaved(leavesChanges: true);
        }

        if (_last?.Unit != unit)
        {
            services.GetRequiredService<ContextRuns>().Tracks();
            ContextChanges joining = new(this, entries, unit);
            _last = unit.GetOrAdd(Lease, joining);
            if (_last == joining)
            {
                joining.Begin(changing);
                if (unit.AfterRollback is { } transaction)
                {
                    RejectOlderChanges(entries, tracking, transaction);
                }
            }
        }

        return _last;
    }
}
