using Ccr.Databases.Branches.Sharing;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The savepoint that stands for a connection's transaction, and the program's savepoints in it. Each has the settings
/// at its time.
/// </summary>
internal sealed class Savepoints
{
    private readonly List<(string? Name, OwnSettings<string> Settings)> _all = [];

    public bool IsOpen => _all.Count > 0;

    /// <summary>True if the program has set a savepoint itself.</summary>
    public bool IsNested => _all.Count > 1;

    public OwnSettings<string> AtBegin
    {
        get => _all[0].Settings;
        set => _all[0] = (null, value);
    }

    public void Open(OwnSettings<string> settings) => _all.Add((null, settings));

    public void Clear() => _all.Clear();

    /// <summary>Follows SAVEPOINT, RELEASE and ROLLBACK TO. Returns the settings after that statement.</summary>
    public OwnSettings<string> Note(SqlKind kind, string name, OwnSettings<string> settings)
    {
        if (kind == SqlKind.Savepoint)
        {
            _all.Add((name, settings));
        }
        else if (_all.FindLastIndex(one => one.Name == name) is > 0 and int index)
        {
            settings = kind == SqlKind.RollbackTo ? _all[index].Settings : settings;
            index += kind == SqlKind.RollbackTo ? 1 : 0;
            _all.RemoveRange(index, _all.Count - index);
        }

        return settings;
    }
}
