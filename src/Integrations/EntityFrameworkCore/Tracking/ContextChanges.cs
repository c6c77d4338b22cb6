using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;

namespace Ccr.EntityFrameworkCore;

/// <summary>The change tracker of one context in one transaction.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public API cannot read a context during its disposal.")]
internal sealed class ContextChanges(ContextTracker context, IStateManager entries, UnitOfWork unit) : IChangeTracker
{
    private readonly object _lease = context.Lease;

    /// <summary>A service may prepare its branch while the request still disposes of the context.</summary>
    private readonly Lock _disposal = new();
    private Dictionary<Savepoint, SavepointState>? _states;
    private bool _isRestoring;

    /// <summary>
    /// The context's name if it had unsaved changes at its disposal, and the savepoint at that time. If that savepoint
    /// is rolled back, the changes were discarded on purpose.
    /// </summary>
    private (string? Unsaved, Savepoint? In)? _atDisposal;

    public UnitOfWork Unit => unit;

    public bool IsDisposed => context.Lease != _lease;

    /// <summary>True after SaveChanges(false), which leaves saved entities marked as changed.</summary>
    public bool KeepsSavedChanges { get; set; }

    public void OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        for (Savepoint? open = _isRestoring ? null : unit.NoteWork(); open is not null; open = open.Parent)
        {
            SavepointState state = StateOf(open);
            if (before != EntityState.Detached)
            {
                state.HasChangedOlder |= !state.Tracked.Contains(entry.Entity);
            }
            else if (state.Tracked.Add(entry.Entity) && entry.EntityState == EntityState.Added)
            {
                state.Generated.Remember(entry.Entity, entry.EntityType);
            }
        }
    }

    public string? NameIfUnsaved()
    {
        lock (_disposal)
        {
            return _atDisposal is var (unsaved, savepoint) ? savepoint is { IsUndone: true } ? null : unsaved
                : IsDisposed || KeepsSavedChanges || !UnsavedChanges.AreIn(entries.Entries) ? null
                : entries.Context.GetType().Name;
        }
    }

    public void OnDisposing()
    {
        lock (_disposal)
        {
            _atDisposal = (unit.WarnsOfUnsaved ? NameIfUnsaved() : null, Savepoint.Of(unit));
        }

        if (_atDisposal.Value.Unsaved is null)
        {
            unit.Remove(_lease);
        }
    }

    public void Save(Savepoint savepoint) => StateOf(savepoint).Snapshot = EntrySnapshot.OfAll(entries);

    public void Release(Savepoint savepoint) => _states?.Remove(savepoint);

    public void RollBack(Savepoint savepoint)
    {
        SavepointState state = StateOf(savepoint);
        InternalEntityEntry[] older = [.. entries.Entries.Where(one => !state.Tracked.Contains(one.Entity))];
        if (state.Snapshot is null
            && (state.HasChangedOlder || older.Any(one => UnsavedChanges.AreIn(one, state.Tracked.Contains))))
        {
            // The change may be from before the savepoint, or from its work.
            savepoint.Obstacle ??= $"The {entries.Context.GetType().Name} has changed an entity from before the "
                + "transaction. Load the entities inside it, and call ChangeTracker.Clear() between transactions.";
            return;
        }

        EntrySnapshot[] kept = state.Snapshot ?? [.. older.Select(one => new EntrySnapshot(one))];
        entries.Context.ChangeTracker.Clear();
        state.Generated.Reset();
        _isRestoring = true;
        try
        {
            EntrySnapshot.RestoreAll(entries, kept);
        }
        finally
        {
            _isRestoring = false;
        }
    }

    private SavepointState StateOf(Savepoint savepoint) =>
        (_states ??= []).TryGetValue(savepoint, out SavepointState? state) ? state : _states[savepoint] = new();

    /// <summary>What has happened in the context since one savepoint.</summary>
    private sealed class SavepointState
    {
        /// <summary>
        /// The entities at the savepoint. Null if the transaction first used the context inside this savepoint.
        /// </summary>
        public EntrySnapshot[]? Snapshot { get; set; }

        public HashSet<object> Tracked { get; } = new(ReferenceEqualityComparer.Instance);

        public GeneratedValues Generated { get; } = new();

        public bool HasChangedOlder { get; set; }
    }
}
