using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// Finds the settings that routines change in a branch's session, also those of triggers and views. It reads the
/// settings that any routine may change, before and after the program's statements, and in their round trip.
/// </summary>
internal sealed class RoutineWatch(Stay stay, Pipeline pipeline, ConnectionSettings settings)
{
    /// <summary>The values at the last reading.</summary>
    private readonly Dictionary<string, string> _values = [];

    /// <summary>What the catalog has listed, and what is watched. That includes the settings of DO blocks.</summary>
    private string[] _listed = [], _names = [];

    /// <summary>False while a watched setting has no value to compare with.</summary>
    private bool _isComplete;

    public IReadOnlyList<string> Names => _names;

    /// <summary>True if a routine may have run since the last reading.</summary>
    public bool IsDue { get; private set; }

    /// <summary>False in a database whose routines change no setting. The watch then sends nothing.</summary>
    public bool IsActive => _names is not [] || Catalog.Current.Names is not [];

    private RoutineCatalog Catalog => stay.Driver.Start.Routines;

    /// <summary>True if the statement needs a script, which waits for the catalog or for a reading.</summary>
    public bool Concerns(SqlStatement statement) => NeedsCatalog(statement) || SettersOf(statement) is not [];

    public bool NeedsCatalog(SqlStatement statement) => statement.TakesSnapshot && !pipeline.HasFailed
        && (Catalog.IsOld || Array.Exists(statement.Routines, Catalog.IsNew));

    public Step ReadCatalog(SqlStatement statement) => new(Catalog.Read(pipeline, statement.Routines));

    public List<SettingEffects> SettersOf(SqlStatement statement) => Catalog.Current.SettersOf(statement);

    /// <summary>Call it right before the server gets a statement. Returns true if it has sent a reading.</summary>
    /// <param name="statement">The statement.</param>
    /// <param name="setters">Null unless a script runs it. Earlier changes must then be known first.</param>
    public bool Prepare(SqlStatement statement, List<SettingEffects>? setters = null)
    {
        RoutineSettings routines = Catalog.Current;
        if (_listed != routines.Names || setters is [_, ..])
        {
            string[] names = [.. _names.Union(routines.Names).Union(routines.NamesOf(setters ?? []))];
            (_isComplete, _listed, _names) = (_isComplete && names.Length == _names.Length, routines.Names, names);
        }

        if (_names is [] || pipeline.HasFailed)
        {
            return false;
        }

        bool reads = (IsDue && setters is not null) || (statement.TakesSnapshot && !_isComplete);
        if (reads)
        {
            Read(Sender.Own, []);
        }

        IsDue |= statement.TakesSnapshot;
        return reads;
    }

    /// <summary>Sends a reading if one is due. Its result reaches the settings when the server has answered.</summary>
    public void Check(Sender sender, List<SettingEffects>? setters = null)
    {
        if (IsDue)
        {
            Read(sender, setters ?? []);
        }
    }

    /// <summary>The program has changed these settings itself.</summary>
    public void Forget(IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            _isComplete &= !_values.Remove(name);
        }
    }

    /// <summary>Any setting may have another value now, as after a rollback or another connection's turn.</summary>
    public void ForgetAll()
    {
        _values.Clear();
        (_isComplete, IsDue) = (false, false);
    }

    private void Read(Sender sender, List<SettingEffects> setters)
    {
        string[] names = _names;
        (_isComplete, IsDue) = (true, false);
        pipeline.Post(
            new(Frontend.Execute, sender) { Read = rows => Compare(names, rows, setters) },
            SettingSql.SelectEach(names));
    }

    private void Compare(string[] names, List<string?> rows, List<SettingEffects> setters)
    {
        foreach ((string name, string? value) in names.Zip(rows))
        {
            bool hasChanged = _values.TryGetValue(name, out string? before) && before != value;
            _values[name] = value!;
            if (hasChanged)
            {
                Note(name, value!, Catalog.Current.IsLocal(name, setters));
            }
        }
    }

    private void Note(string name, string value, bool? isLocal)
    {
        if (isLocal == true)
        {
            settings.KeepLocally(name);
        }
        else if (isLocal is null)
        {
            stay.Refuse(
                SqlStatement.NotSupported,
                $"A routine has changed the setting '{name}', and its code does not show whether that change is local. "
                + "Give set_config a constant for is_local there, or use SET or set_config in the program's own SQL.");
        }
        else if (SettingSql.IsTooLong(value))
        {
            stay.Refuse(Stay.LimitCode, SettingSql.TooLong);
        }
        else
        {
            settings.Keep(name, ConnectionSettings.FromHex(value));
        }
    }
}
