namespace Ccr.Artemis;

/// <summary>
/// Copies of stored pages that the program has written without changing them. Reference counts and locks do that to
/// the same pages at each request, and direct commits then need not hash them or read them back.
/// </summary>
internal sealed class UnchangedPages
{
    private const int CountMax = 2048;

    private readonly Dictionary<PagePlace, byte[]> _pages = [];

    internal bool Holds(PagePlace place, ReadOnlySpan<byte> page) =>
        _pages.TryGetValue(place, out byte[]? copy) && page.SequenceEqual(copy);

    internal void Add(PagePlace place, ReadOnlySpan<byte> page)
    {
        if (_pages.Count == CountMax)
        {
            _pages.Clear();
        }

        _pages[place] = page.ToArray();
    }
}
