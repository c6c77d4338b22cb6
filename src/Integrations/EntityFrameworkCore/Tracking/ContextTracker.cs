using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Ccr.EntityFrameworkCore;

/// <summary>Adds a context to each transaction in which it tracks an entity.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public events cannot be subscribed to from the options.")]
internal sealed class ContextTracker : IResettableService, IDisposable
{
    private ContextChanges? _last;

    /// <summary>Changes when the context is disposed of, or returns to its pool.</summary>
    public object Lease { get; private set; } = new();

    public void OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        if (UnitOfWork.Current is not { } unit)
        {
            return;
        }

        if (_last is null)
        {
            // The context drops this handler at its disposal, and when it returns to its pool.
            entry.StateManager.Context.SavedChanges +=
                (_, saved) => _last?.KeepsSavedChanges = !saved.AcceptAllChangesOnSuccess;
        }

        if (_last?.Unit != unit)
        {
            ContextChanges joining = new(this, entry.StateManager, unit);
            _last = unit.GetOrAdd(Lease, joining);
            if (_last == joining && unit.LinesAfterRollback is { } lines)
            {
                WarnOfOlderChanges(entry, before, lines);
            }
        }

        _last.OnStateChanged(entry, before);
    }

    public void ResetState()
    {
        _last?.OnDisposing();
        (_last, Lease) = (null, new());
    }

    public Task ResetStateAsync(CancellationToken cancellationToken = default)
    {
        ResetState();
        return Task.CompletedTask;
    }

    public void Dispose() => ResetState();

    /// <summary>
    /// Warns if a context that joins after a savepoint's rollback has changes. The savepoint did not know this context.
    /// So a change may come from the undone work, or may be intended.
    /// </summary>
    private static void WarnOfOlderChanges(InternalEntityEntry first, EntityState before, LineLog lines)
    {
        if (UnsavedChanges.AreIn(
            first.StateManager.Entries.Where(one => one != first || before != EntityState.Detached)))
        {
            lines.WarnOutside(
                OutsideWarning.NotUndone,
                $"The {first.StateManager.Context.GetType().Name} has a changed entity from before the transaction. "
                + "If the work of RunInSavepointAsync has made that change, it was not undone. Load the entities "
                + "inside the transaction, and call ChangeTracker.Clear() between transactions. This is logged once.");
        }
    }
}
