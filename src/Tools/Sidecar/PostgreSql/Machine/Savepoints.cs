using Ccr.Databases.Branches.Sharing;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The savepoint that stands for a connection's transaction, and the program's savepoints in it. Each has the settings
/// at its time. Outside BEGIN the transaction is implicit, and lasts for one Query or until the next Sync.
/// </summary>
internal sealed class Savepoints
{
    private readonly List<(string? Name, OwnSettings<string> Settings)> _all = [];

    public bool IsOpen => _all.Count > 0;

    /// <summary>True between the driver's own BEGIN and its end.</summary>
    public bool IsExplicit { get; set; }

    public bool IsImplicit => IsOpen && !IsExplicit;

    /// <summary>True if the program has set a savepoint itself.</summary>
    public bool IsNested => _all.Count > 1;

    public bool IsReadOnly { get; set; }

    /// <summary>True once the RELEASE of an implicit transaction is on its way.</summary>
    public bool IsReleased { get; set; }

    /// <summary>Whether the first error of an implicit transaction is one to undo. Null without an error.</summary>
    public bool? CanUndo { get; set; }

    public OwnSettings<string> AtBegin
    {
        get => _all[0].Settings;
        set => _all[0] = (null, value);
    }

    public void Open(OwnSettings<string> settings) => _all.Add((null, settings));

    public void Clear()
    {
        _all.Clear();
        (IsExplicit, IsReadOnly, IsReleased, CanUndo) = (false, false, false, null);
    }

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
