using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Resets the keys and other generated values of the entities that an attempt has added. An entity from outside the
/// work would keep them after the rollback, and the retry would insert them as if the program had chosen them.
/// </summary>
internal sealed class GeneratedValues
{
    private static readonly ConditionalWeakTable<IEntityType, MemberInfo[]> Members = [];

    private readonly Stack<(object Entity, MemberInfo Member, object? Value)> _before = [];

    /// <summary>
    /// Records the values of an entity that is being added. EF Core keeps temporary values outside the entity, so these
    /// are still the program's values.
    /// </summary>
    public void Remember(object entity, IEntityType type)
    {
        foreach (MemberInfo member in Members.GetValue(type, MembersOf))
        {
            object? value = (member as FieldInfo)?.GetValue(entity) ?? (member as PropertyInfo)?.GetValue(entity);
            _before.Push((entity, member, value));
        }
    }

    public void Reset()
    {
        foreach ((object entity, MemberInfo member, object? value) in _before)
        {
            (member as FieldInfo)?.SetValue(entity, value);
            (member as PropertyInfo)?.SetValue(entity, value);
        }
    }

    private static MemberInfo[] MembersOf(IEntityType type) =>
    [
        .. type.GetProperties()
            .Where(property => (property.ValueGenerated != ValueGenerated.Never || property.IsForeignKey())
                && !property.IsShadowProperty() && !property.IsIndexerProperty())
            .Select(property => (MemberInfo?)property.FieldInfo
                ?? (property.PropertyInfo is { CanRead: true, CanWrite: true } both ? both : null))
            .OfType<MemberInfo>(),
    ];
}
