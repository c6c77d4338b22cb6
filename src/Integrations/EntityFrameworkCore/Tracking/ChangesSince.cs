using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Ccr.EntityFrameworkCore.Tracking;

/// <summary>
/// What has happened in a change tracker since a savepoint, or since the start of an attempt, and the way back. Without
/// a snapshot, the entities from before are kept if the work has not changed them.
/// </summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public events cannot be subscribed to from the options.")]
internal sealed class ChangesSince
{
    private readonly HashSet<object> _tracked = new(ReferenceEqualityComparer.Instance);
    private readonly GeneratedValues _generated = new();
    private readonly ContextTracker _context;
    private readonly IStateManager _entries;
    private readonly EntrySnapshot[]? _snapshot;

    /// <summary>
    /// True if an older entity had an undetected link at the first use. It may be from before the work.
    /// </summary>
    private readonly bool _hadNewLink;

    /// <param name="context">The context.</param>
    /// <param name="entries">Its change tracker.</param>
    /// <param name="snapshot">The entities at the start. Null if the context is first used after the start.</param>
    /// <param name="tracking">The entity whose tracking is that first use, or null.</param>
    public ChangesSince(
        ContextTracker context, IStateManager entries, EntrySnapshot[]? snapshot, InternalEntityEntry? tracking)
    {
        (_context, _entries, _snapshot) = (context, entries, snapshot);
        _hadNewLink = snapshot is null && entries.Count > 0
            && entries.Entries.Any(one => one != tracking && UnsavedChanges.AreInNavigations(one));
    }

    /// <inheritdoc cref="_hadNewLink"/>
    public bool HadNewLink => _hadNewLink;

    public bool HasChangedOlder { get; private set; }

    /// <summary>True if no entity has changed its state.</summary>
    public bool IsEmpty => _tracked.Count == 0 && !HasChangedOlder;

    /// <summary>Returns true if the entity is tracked for the first time.</summary>
    public bool OnStateChanged(InternalEntityEntry entry, EntityState before)
    {
        if (before != EntityState.Detached)
        {
            HasChangedOlder |= !_tracked.Contains(entry.Entity);
            return false;
        }

        bool isFirst = _tracked.Add(entry.Entity);
        if (isFirst && entry.EntityState == EntityState.Added)
        {
            _generated.Remember(entry.Entity, entry.EntityType);
            HasChangedOlder |= LinksOlder(entry);
        }

        return isFirst;
    }

    /// <summary>For a context that has been disposed of. Its entities may be used again.</summary>
    public void ResetGeneratedValues() => _generated.Reset();

    /// <summary>
    /// Returns false, and does nothing, if an older entity has a change. That may be from before the start, or from the
    /// work. Only the links that EF Core has made to the work's entities are certain, and are removed.
    /// </summary>
    public bool TryRollBack()
    {
        InternalEntityEntry[] older =
            _snapshot is null ? [.. _entries.Entries.Where(one => !_tracked.Contains(one.Entity))] : [];
        if (_snapshot is null && (HasChangedOlder || _hadNewLink || Array.Exists(older, UnsavedChanges.AreIn)))
        {
            return false;
        }

        if (_snapshot is null && IsEmpty)
        {
            return true;
        }

        EntrySnapshot[] kept = _snapshot ?? [.. older.Select(one => new EntrySnapshot(one, _tracked.Contains))];
        _entries.Context.ChangeTracker.Clear();
        _generated.Reset();
        _context.Restore(() => EntrySnapshot.RestoreAll(_entries, kept));
        return true;
    }

    /// <summary>True for the join entity of a many-to-many relationship between two older entities.</summary>
    private bool LinksOlder(InternalEntityEntry entry)
    {
        IForeignKey[] ends = EntrySnapshot.EndsOfJoin(entry.EntityType);
        return ends.Length > 0 && !Array.Exists(
            ends, key => _entries.FindPrincipal(entry, key) is { } end && _tracked.Contains(end.Entity));
    }
}
