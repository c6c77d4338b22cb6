using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;

namespace Ccr.EntityFrameworkCore.Tracking;

/// <summary>
/// The change tracker of one context in one attempt of RunAsync. A retry puts it back as a savepoint does, or is
/// rejected.
/// </summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public events cannot be subscribed to from the options.")]
internal sealed class AttemptChanges
{
    private readonly ContextTracker _context;
    private readonly IStateManager _entries;
    private readonly ChangesSince _changes;
    private readonly object _lease;

    /// <summary>True if the failed attempt may have changed an older entity without calling the context.</summary>
    private readonly bool _hasUnseenChanges;
    private bool _isRolledBack;

    /// <param name="context">The context.</param>
    /// <param name="entries">Its change tracker.</param>
    /// <param name="attempt">The attempt, which uses the context for the first time.</param>
    /// <param name="tracking">The entity whose tracking is that first use, or null.</param>
    /// <param name="last">The same for the last attempt that has used the context, or null.</param>
    public AttemptChanges(
        ContextTracker context, IStateManager entries, RunAttempt attempt, InternalEntityEntry? tracking,
        AttemptChanges? last)
    {
        (_context, _entries, _lease, Attempt) = (context, entries, context.Lease, attempt);
        _changes = new ChangesSince(context, entries, snapshot: null, tracking);
        bool wasRolledBack = last is { _isRolledBack: true } && last.Attempt == attempt.Previous;
        _hasUnseenChanges = attempt.Previous is not null && !wasRolledBack
            && entries.Entries.Any(one => one != tracking && UnsavedChanges.AreIn(one));
        attempt.BeforeRetry(RollBack);
    }

    public RunAttempt Attempt { get; }

    public void OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        if (_changes.OnStateChanged(entry, before))
        {
            CheckAttached(entry);
        }

        if (before != EntityState.Detached)
        {
            Attempt.Saved.TryAdd(entry.Entity, null);
        }

        if (_hasUnseenChanges
            && (_changes.HasChangedOlder || (_changes.HadNewLink && entry.EntityState == EntityState.Added)))
        {
            // If this event comes from the end of SaveChanges, the stale change has just been saved.
            StaleStateException error = OlderEntities(Attempt.Previous!);
            if (before != EntityState.Unchanged)
            {
                Attempt.Rejection ??= error;
            }

            throw error;
        }
    }

    /// <summary>An object from outside the work keeps the values that a rolled-back attempt has given it.</summary>
    private void CheckAttached(InternalEntityEntry entry)
    {
        if (entry.EntityState is not (EntityState.Unchanged or EntityState.Modified))
        {
            return;
        }

        // Update writes all values, so a retry may repeat it with the same values. Attach would detect no change.
        object?[]? written = null;
        if (entry.EntityState == EntityState.Modified)
        {
            written = [.. entry.ToEntityEntry().Properties.Select(property => property.CurrentValue)];
            Attempt.Saved[entry.Entity] = written;
        }

        if (Attempt.SavedEarlier(entry.Entity) is { } earlier
            && !(written is not null && earlier.Saved[entry.Entity]?.SequenceEqual(written) == true))
        {
            throw earlier.StaleState($"The attached {entry.Entity.GetType().Name}");
        }
    }

    private StaleStateException OlderEntities(RunAttempt failed) => failed.StaleState(
        $"The {_entries.Context.GetType().Name}, in which an entity from before the work has a change,");

    private void RollBack()
    {
        if (_context.Lease != _lease)
        {
            _changes.ResetGeneratedValues();
            return;
        }

        _isRolledBack = _changes.TryRollBack();
        bool hasSaved = Attempt.Saved.TryRemove(_entries.Context.ContextId, out _);
        if (!_isRolledBack && (hasSaved || !_changes.IsEmpty))
        {
            throw OlderEntities(Attempt);
        }

        foreach (InternalEntityEntry kept in _entries.Entries)
        {
            Attempt.Untrack(kept.Entity); // the rollback to a savepoint may have attached it again
        }
    }
}
