namespace Ccr.AtomicActions;

/// <summary>The last so many of what was added: a memory that is bounded, and empty after a start.</summary>
internal sealed class MostRecent<T>(int most)
{
    private readonly HashSet<T> _known = [];
    private readonly Queue<T> _oldestFirst = [];

    internal bool Contains(T one) => _known.Contains(one);

    internal void Add(T one)
    {
        if (_known.Add(one))
        {
            _oldestFirst.Enqueue(one);
        }

        if (_known.Count > most)
        {
            _known.Remove(_oldestFirst.Dequeue());
        }
    }
}
