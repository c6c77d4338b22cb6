namespace Ccr.Resources.Xa;

/// <summary>
/// Records which statements of a session were undone by a rollback to a savepoint. A position is a value of
/// <see cref="XaStatements.Count"/>. Savepoints in the application's own SQL are not seen.
/// </summary>
internal sealed class UndoneStatements
{
    private readonly List<(string Name, int Position)> _savepoints = [];

    /// <summary>The start and end positions of the undone ranges, alternating and in ascending order.</summary>
    private readonly List<int> _bounds = [];

    /// <summary>The savepoints that exist now, the oldest first.</summary>
    public IEnumerable<string> Open => _savepoints.Select(static one => one.Name);

    public void Save(string name, int position) => _savepoints.Add((name, position));

    public void Release(string name)
    {
        if (IndexOf(name) is >= 0 and int at)
        {
            _savepoints.RemoveRange(at, _savepoints.Count - at);
        }
    }

    public void RollBack(string name, int position)
    {
        if (IndexOf(name) is >= 0 and int at)
        {
            int start = _savepoints[at].Position, earlier = BoundsUpTo(start - 1);
            _savepoints.RemoveRange(at + 1, _savepoints.Count - at - 1);
            _bounds.RemoveRange(earlier, _bounds.Count - earlier);
            _bounds.AddRange(start, position);
        }
    }

    /// <summary>True if all that was executed between the two positions is undone.</summary>
    public bool Covers(int before, int after) =>
        int.IsOddInteger(BoundsUpTo(before)) && BoundsUpTo(before) == BoundsUpTo(after);

    private int BoundsUpTo(int position) => _bounds.BinarySearch(position) is var at && at >= 0 ? at + 1 : ~at;

    private int IndexOf(string name) =>
        _savepoints.FindLastIndex(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
