using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Sharing;

/// <summary>
/// The open savepoints of BeginTransaction and RunInSavepointAsync in one session. Their rollback takes back what was
/// recorded about settings since. A mark starts only when a setting is touched, so most cost nothing.
/// </summary>
internal sealed class SettingMarks
{
    private readonly List<Mark> _open = [];

    /// <summary>True if the changes that are not recorded yet precede a savepoint.</summary>
    public bool HasUnstarted => _open is [.., { Position: null }];

    private List<Action> Undo => field ??= [];

    /// <param name="owner">The connection whose transaction it is. Null for RunInSavepointAsync.</param>
    public Mark Add(ConnectionSettings? owner)
    {
        _open.Add(new(owner));
        return _open[^1];
    }

    public bool IsOpen(Mark mark) => _open.Contains(mark);

    public void Release(Mark mark) => _open.Remove(mark);

    /// <summary>True if the connection is in a transaction of its own.</summary>
    public bool HasOneOf(ConnectionSettings connection, bool mustHaveStarted = false)
    {
        foreach (Mark mark in _open)
        {
            if (mark.Owner == connection && (!mustHaveStarted || mark.Position is not null))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Called when all changes from before the open savepoints are recorded.</summary>
    public void Start()
    {
        for (int i = _open.Count - 1; i >= 0 && _open[i] is { Position: null } mark; i--)
        {
            (mark.Position, mark.AtBegin) = (Undo.Count, mark.Owner?.Own);
        }
    }

    public void OnRollBack(Action undo)
    {
        if (_open.Count > 0)
        {
            Undo.Add(undo);
        }
    }

    /// <summary>Ends the mark and all later ones. Returns false if no setting was touched since.</summary>
    public bool RollBack(Mark mark)
    {
        if (_open.IndexOf(mark) is not (>= 0 and int at))
        {
            return false;
        }

        _open.RemoveRange(at, _open.Count - at);
        for (; Undo.Count > mark.Position; Undo.RemoveAt(Undo.Count - 1))
        {
            Undo[^1]();
        }

        return mark.Position is not null;
    }

    /// <param name="owner">The connection whose transaction it is, or null.</param>
    internal sealed class Mark(ConnectionSettings? owner)
    {
        public ConnectionSettings? Owner => owner;

        /// <summary>The length of the undo list at its start. Null until then.</summary>
        public int? Position { get; set; }

        public OwnSettings<object>? AtBegin { get; set; }
    }
}
