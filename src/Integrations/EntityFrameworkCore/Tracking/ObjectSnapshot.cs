using System.Collections;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// The mapped members of one entity, with its complex values and collections. It uses the backing fields, so it starts
/// no lazy loading.
/// </summary>
internal sealed class ObjectSnapshot
{
    private readonly List<(object Owner, IPropertyBase Member, object? Value, object?[]? Items)> _members = [];
    private readonly Func<object, bool>? _isGone;

    public ObjectSnapshot(object entity, IEntityType type, Func<object, bool>? isGone)
    {
        _isGone = isGone;
        Add(entity, [.. type.GetProperties(), .. type.GetComplexProperties(), .. NavigationsOf(type)]);
    }

    /// <summary>The navigations from which an entity has been left out.</summary>
    public List<INavigationBase> Shortened { get; } = [];

    public static IEnumerable<INavigationBase> NavigationsOf(IEntityType type) =>
        type.GetNavigations().Concat<INavigationBase>(type.GetSkipNavigations());

    public static bool IsInObject(IPropertyBase member) => !member.IsShadowProperty() && !member.IsIndexerProperty();

    public void Restore()
    {
        foreach ((object owner, IPropertyBase member, object? value, object?[]? items) in _members)
        {
            object? now = Read(owner, member);
            if (!((member as IProperty)?.GetValueComparer().Equals(now, value) ?? ReferenceEquals(now, value)))
            {
                Write(owner, member, value);
            }

            if (items is not null && !ItemsOf(value!).SequenceEqual(items, ReferenceEqualityComparer.Instance))
            {
                Refill(value!, items);
            }
        }
    }

    private static object?[] ItemsOf(object collection) => [.. ((IEnumerable)collection).Cast<object?>()];

    private static object? Read(object owner, IPropertyBase member) =>
        member.FieldInfo is { } field ? field.GetValue(owner) : member.PropertyInfo!.GetValue(owner);

    private static void Write(object owner, IPropertyBase member, object? value)
    {
        if (member.FieldInfo is { } field)
        {
            field.SetValue(owner, value);
        }
        else if (member.PropertyInfo is { CanWrite: true } property)
        {
            property.SetValue(owner, value);
        }
    }

    private static void Refill(object collection, object?[] items)
    {
        if (collection is Array array)
        {
            items.CopyTo(array, 0);
            return;
        }

        Type type = collection.GetType().GetInterfaces()
            .First(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(ICollection<>));
        MethodInfo refill = new Action<ICollection<object>, object?[]>(RefillTyped).Method.GetGenericMethodDefinition();
        refill.MakeGenericMethod(type.GenericTypeArguments).Invoke(null, [collection, items]);
    }

    private static void RefillTyped<T>(ICollection<T> collection, object?[] items)
    {
        collection.Clear();
        Array.ForEach(items, item => collection.Add((T)item!));
    }

    private void Add(object owner, IPropertyBase[] members)
    {
        foreach (IPropertyBase member in members.Where(IsInObject))
        {
            object? value = Read(owner, member);
            bool hasItems = member is not IProperty && member.IsCollection; // a property's comparer copies its items
            object?[]? items = hasItems && value is not null ? ItemsOf(value) : null;
            if (member is INavigationBase navigation && _isGone is not null
                && (items ?? [value]).OfType<object>().Any(_isGone))
            {
                Shortened.Add(navigation);
                (value, items) = items is null ? (null, null) : (value, Array.FindAll(items, one => !_isGone(one!)));
            }

            _members.Add((owner, member, (member as IProperty)?.GetValueComparer().Snapshot(value) ?? value, items));
            if (member is IComplexProperty { ComplexType: var type })
            {
                foreach (object part in (items ?? [value]).OfType<object>())
                {
                    Add(part, [.. type.GetProperties(), .. type.GetComplexProperties()]);
                }
            }
        }
    }
}
