using System.Collections;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace Ccr.EntityFrameworkCore;

/// <summary>Finds changes without DetectChanges, which raises the program's events and changes its entities.</summary>
internal static class UnsavedChanges
{
    /// <summary>True if any entry has a change, or cannot be compared. It never throws.</summary>
    public static bool AreIn(IEnumerable<IUpdateEntry> entries)
    {
        try
        {
            return entries.Any(AreIn);
        }
        catch (Exception)
        {
            return true; // the program's getter or comparer has failed, or a late task is using the context
        }
    }

    public static bool AreIn(IUpdateEntry entry) =>
        entry.EntityState != EntityState.Unchanged
        || entry.EntityType.GetFlattenedProperties().Any(property => EntrySnapshot.Differs(entry, property))
        || entry.EntityType.GetComplexProperties().Any(one => HasOtherCount(entry, one))
        || AreInNavigations(entry);

    public static bool AreInNavigations(IUpdateEntry entry) =>
        ObjectSnapshot.NavigationsOf(entry.EntityType).Any(one => IsChanged(entry, one));

    private static bool HasOtherCount(IUpdateEntry entry, IComplexProperty collection) =>
        collection.IsCollection
        && (entry.GetCurrentValue(collection) as IList)?.Count != (entry.GetOriginalValue(collection) as IList)?.Count;

    private static bool IsChanged(IUpdateEntry entry, INavigationBase navigation)
    {
        if (navigation.FieldInfo is null
            || entry.EntityType.GetChangeTrackingStrategy() != ChangeTrackingStrategy.Snapshot)
        {
            return false; // a getter may load lazily, and a notification has already changed a state
        }

        HashSet<object> now = new(
            Targets(navigation.FieldInfo.GetValue(entry.ToEntityEntry().Entity)), ReferenceEqualityComparer.Instance);
        return !now.SetEquals(Targets(entry.GetRelationshipSnapshotValue(navigation)));

        IEnumerable<object> Targets(object? value) => value is null ? []
            : navigation.IsCollection ? ((IEnumerable)value).Cast<object>() : [value];
    }
}
