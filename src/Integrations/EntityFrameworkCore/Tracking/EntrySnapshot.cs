using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace Ccr.EntityFrameworkCore;

/// <summary>An entity at a savepoint, with all that its change tracker knows about it.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "The public API attaches no owned or join entity by its type.")]
internal sealed class EntrySnapshot
{
    private readonly bool _hasModifiedCollection;
    private readonly object _entity;
    private readonly IEntityType _type;
    private readonly EntityState _state;
    private readonly ObjectSnapshot _members;
    private readonly string[] _loaded;
    private readonly List<(IProperty Property, object? Value)> _shadows = [], _temporaries = [], _originals = [];
    private readonly List<IProperty> _modified = [];

    /// <param name="entry">The entity.</param>
    /// <param name="isGone">Returns true for another entity that is left out of this entity's navigations.</param>
    public EntrySnapshot(IUpdateEntry entry, Func<object, bool>? isGone = null)
    {
        EntityEntry publicEntry = entry.ToEntityEntry();
        (_entity, _type, _state) = (publicEntry.Entity, entry.EntityType, entry.EntityState);
        _members = new(_entity, _type, isGone);
        _hasModifiedCollection = _state == EntityState.Modified && _type.GetFlattenedComplexProperties()
            .Any(one => one.IsCollection
                && (one.DeclaringType is IComplexType || publicEntry.Member(one.Name).IsModified)); // assumed if nested
        _loaded = [.. ObjectSnapshot.NavigationsOf(_type).Where(((InternalEntityEntry)entry).IsLoaded)
            .Except(_members.Shortened).Select(one => one.Name)];
        foreach (IProperty property in _type.GetFlattenedProperties())
        {
            if (entry.HasTemporaryValue(property))
            {
                _temporaries.Add((property, entry.GetCurrentValue(property)));
            }
            else if (!ObjectSnapshot.IsInObject(property))
            {
                _shadows.Add((property, property.GetValueComparer().Snapshot(entry.GetCurrentValue(property))));
            }

            if (_state != EntityState.Added && Differs(entry, property))
            {
                _originals.Add((property, entry.GetOriginalValue(property)));
            }

            if (entry.IsModified(property))
            {
                _modified.Add(property);
            }
        }
    }

    /// <summary>
    /// True for the join entity of a many-to-many relationship. It is attached first, or EF Core would create a second
    /// one for its two ends.
    /// </summary>
    private bool IsJoin => EndsOfJoin(_type).Length > 0;

    /// <summary>The foreign keys of a many-to-many relationship's join entity. Empty for other entities.</summary>
    public static IForeignKey[] EndsOfJoin(IEntityType type) =>
        [.. type.GetForeignKeys().Where(static key => key.GetReferencingSkipNavigations().Any())];

    /// <summary>
    /// True if a property differs from its original value. An entity with change notifications may have no original
    /// value.
    /// </summary>
    public static bool Differs(IUpdateEntry entry, IProperty property) =>
        (entry.EntityType.GetChangeTrackingStrategy() != ChangeTrackingStrategy.ChangingAndChangedNotifications
            || property.IsConcurrencyToken)
        && !property.GetValueComparer().Equals(entry.GetCurrentValue(property), entry.GetOriginalValue(property));

    public static EntrySnapshot[] OfAll(IStateManager entries)
    {
        _ = entries.Context.ChangeTracker.HasChanges(); // detects changes, unless the program has turned that off
        return [.. entries.Entries.Select(entry => new EntrySnapshot(entry))];
    }

    /// <summary>
    /// Restores and attaches the entities. The change tracker must be empty, so that EF Core cascades none of the
    /// resets.
    /// </summary>
    public static void RestoreAll(IStateManager entries, EntrySnapshot[] all)
    {
        Array.ForEach(all, one => one._members.Restore());
        foreach (EntrySnapshot one in all.OrderBy(one => (one._state != EntityState.Deleted, !one.IsJoin)))
        {
            one.Attach(entries.GetOrCreateEntry(one._entity, one._type));
        }

        Array.ForEach(all, one => one._members.Restore()); // attaching puts a deleted entity back into collections
    }

    private void Attach(InternalEntityEntry inner)
    {
        IUpdateEntry entry = inner;
        EntityEntry publicEntry = entry.ToEntityEntry();
        _shadows.ForEach(one => inner[one.Property] = one.Value);
        _temporaries.ForEach(one => inner.SetTemporaryValue(one.Property, one.Value, setModified: false));

        // Modified marks all members, and so also the complex collections.
        publicEntry.State = _state == EntityState.Modified && !_hasModifiedCollection ? EntityState.Unchanged : _state;
        _modified.ForEach(entry.SetPropertyModified);
        _originals.ForEach(one => entry.SetOriginalValue(one.Property, one.Value));
        foreach (IProperty same in _type.GetFlattenedProperties().Except(_modified).Where(entry.IsModified))
        {
            if (!Differs(entry, same))
            {
                inner.SetPropertyModified(same, isModified: false);
            }
        }

        Array.ForEach(_loaded, name => publicEntry.Navigation(name).IsLoaded = true);

        // A lazy loader keeps its own record of what it has loaded, which outlives the entry.
        foreach (INavigationBase navigation in ObjectSnapshot.NavigationsOf(_type).Where(inner.IsLoaded))
        {
            if (!_loaded.Contains(navigation.Name) && (navigation.IsCollection || inner[navigation] is null))
            {
                inner.SetIsLoaded(navigation, loaded: false);
            }
        }
    }
}
