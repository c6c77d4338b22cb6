namespace Ccr.AtomicActions;

/// <summary>
/// Queries for the lists that each transaction has. Those mostly hold one or two items, so LINQ's iterators and
/// closures would be larger than the result.
/// </summary>
internal static class ShortLists
{
    /// <summary>The first item that matches a key, or null.</summary>
    internal static T? Find<T, TKey>(this List<T> items, TKey key, Func<T, TKey, bool> matches)
        where T : class
    {
        foreach (T item in items)
        {
            if (matches(item, key))
            {
                return item;
            }
        }

        return null;
    }

    /// <summary>A copy of the items that match.</summary>
    internal static T[] ToArray<T>(this List<T> items, Func<T, bool> where) => items.ToArray(where, item => item);

    /// <summary>A result for each item that matches.</summary>
    internal static TResult[] ToArray<T, TResult>(this List<T> items, Func<T, bool> where, Func<T, TResult> select)
    {
        int count = items.Count(where), at = 0;
        TResult[] results = count == 0 ? [] : new TResult[count];
        foreach (T item in items)
        {
            if (where(item))
            {
                results[at++] = select(item);
            }
        }

        return results;
    }
}
