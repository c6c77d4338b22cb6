using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.EntityFrameworkCore.Tracking;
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
    private Dictionary<Savepoint, ChangesSince>? _states;

    /// <summary>The entities whose changes are from before the transaction, have failed, or were given up.</summary>
    private HashSet<object>? _excused;

    /// <summary>
    /// The context's name if it had unsaved changes at its disposal, and the savepoint at that time. If that savepoint
    /// is rolled back, the changes were discarded on purpose.
    /// </summary>
    private (string? Unsaved, Savepoint? In)? _atDisposal;

    public UnitOfWork Unit => unit;

    public bool IsDisposed => context.Lease != _lease;

    /// <summary>True from the start of SaveChanges until EF Core reports its end. An interceptor may throw.</summary>
    public bool IsSaving { get; set; }

    /// <summary>Called when the context joins the transaction, with the entry whose change is that first use.</summary>
    public void Begin(InternalEntityEntry? first) =>
        Excuse(one => one != first && one.EntityState != EntityState.Unchanged);

    /// <param name="leavesChanges">True if the save has failed, or was SaveChanges(false).</param>
    public void OnSaved(bool leavesChanges)
    {
        (IsSaving, _excused) = (false, null);
        if (leavesChanges)
        {
            ExcuseUnsaved();
        }
    }

    public void ExcuseUnsaved() => Excuse(one => UnsavedChanges.AreIn([one]));

    /// <summary>Called before an entity changes its state, and so before EF Core links it to other entities.</summary>
    public void OnStateChanging(InternalEntityEntry? tracking)
    {
        for (Savepoint? open = Savepoint.Of(unit); open is not null; open = open.Parent)
        {
            Since(open, tracking);
        }
    }

    public void OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        for (Savepoint? open = unit.NoteWork(); open is not null; open = open.Parent)
        {
            Since(open, before == EntityState.Detached ? entry : null).OnStateChanged(entry, before);
        }
    }

    public string? NameIfUnsaved()
    {
        lock (_disposal)
        {
            return _atDisposal is var (unsaved, savepoint) ? savepoint is { IsUndone: true } ? null : unsaved
                : IsDisposed || IsSaving ? null
                : UnsavedChanges.AreIn(entries.Entries.Where(one => _excused?.Contains(one.Entity) != true))
                    ? entries.Context.GetType().Name
                : null;
        }
    }

    public void OnDisposing()
    {
        lock (_disposal)
        {
            _atDisposal = (unit.IsChecked ? null : NameIfUnsaved(), Savepoint.Of(unit));
        }

        if (_atDisposal.Value.Unsaved is null)
        {
            unit.Remove(_lease);
        }
    }

    public void Save(Savepoint savepoint) =>
        (_states ??= [])[savepoint] = new(context, entries, EntrySnapshot.OfAll(entries), tracking: null);

    public void Release(Savepoint savepoint) => _states?.Remove(savepoint);

    public void RollBack(Savepoint savepoint)
    {
        if (!Since(savepoint, tracking: null).TryRollBack())
        {
            savepoint.Obstacle ??= $"The {entries.Context.GetType().Name} has changed an entity from before the "
                + "transaction. Load the entities inside it, and call ChangeTracker.Clear() between transactions.";
        }
    }

    private void Excuse(Func<InternalEntityEntry, bool> isExcused)
    {
        foreach (InternalEntityEntry entry in entries.Entries.Where(isExcused))
        {
            (_excused ??= new(ReferenceEqualityComparer.Instance)).Add(entry.Entity);
        }
    }

    private ChangesSince Since(Savepoint savepoint, InternalEntityEntry? tracking) =>
        (_states ??= []).TryGetValue(savepoint, out ChangesSince? changes)
            ? changes
            : _states[savepoint] = new(context, entries, snapshot: null, tracking);
}
