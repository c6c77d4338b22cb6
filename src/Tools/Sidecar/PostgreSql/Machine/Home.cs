using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Engines.PostgreSql;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// What the connection's own session has, while the connection is there and while it is away. All SQL passes unchanged
/// there. The machine only notes what has to follow the connection into a transaction.
/// </summary>
internal sealed class Home(RoutineCatalog catalog)
{
    private const string SetInSession =
        "SELECT pg_catalog.lower(name) FROM pg_catalog.pg_settings WHERE source = 'session'";

    private const int NewRoutinesMax = 100;

    /// <summary>The settings whose values have to be read before the next join.</summary>
    private readonly HashSet<string> _changed = [];

    /// <summary>The called routines that the catalog may not have yet.</summary>
    private readonly HashSet<string> _newRoutines = [];

    /// <summary>What the DO blocks may have changed.</summary>
    private SettingEffects _blocks = new();

    private bool _hasUnknownSetting;

    /// <summary>True if a routine may have run since the last join. The login may have a trigger.</summary>
    private bool _mayHaveCalled = true;

    /// <summary>The state in which the connection has left the session.</summary>
    private (OwnSettings<string> Settings, Dictionary<string, string> Parameters, int Removals) _left;

    /// <summary>The advisory locks that it holds, by the count of the calls.</summary>
    public int Locks { get; private set; }

    /// <summary>Why the connection's state cannot follow it into a transaction, or null.</summary>
    public string? WhyNoJoin => _hasUnknownSetting
        ? "This connection has called set_config with a computed name, which the sidecar cannot follow. Give the name "
            + "as a constant or a parameter."
        : null;

    /// <summary>The server has reported a new value, which a function may have set.</summary>
    public void NoteReported(string name) =>
        _changed.UnionWith(ReportedParameters.Following.Intersect([PostgreSqlSyntax.Canonical(name)]));

    /// <summary>The server gets a statement.</summary>
    public void NoteSent(SqlStatement statement)
    {
        _mayHaveCalled |= statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Execute or SqlKind.Fetch;
        _newRoutines.UnionWith(statement.Routines.Where(catalog.IsNew).Take(NewRoutinesMax - _newRoutines.Count));
        Array.ForEach(statement.Blocks, _blocks.Add);
    }

    /// <summary>The server has completed a statement.</summary>
    public void NoteCompleted(
        SqlStatement statement, PreparedStatements prepared, OwnSettings<string> settings, OwnSettings<string> startup)
    {
        SqlEffects effects = prepared.EffectsOf(statement);
        foreach (SettingChange change in effects.Changes.Where(static one => one.IsLocal != true))
        {
            _hasUnknownSetting |= change.Name is null;
            _changed.UnionWith(
                SettingSql.WithRole(change.Name ?? ConnectionSettings.AnySetting).Where(SettingSql.Follows));
        }

        if (statement.Kind is SqlKind.ResetAll or SqlKind.DiscardAll)
        {
            _changed.UnionWith(
                settings.Values.Keys.Where(name => startup.Values.GetValueOrDefault(name) != settings.Values[name]));
            _hasUnknownSetting = false;
        }

        bool discards = statement.Kind == SqlKind.DiscardAll;
        Locks = effects.UnlocksAll || discards ? 0 : Math.Max(0, Locks + effects.Locks - effects.Unlocks);
        if (discards || statement.Kind is SqlKind.Prepare or SqlKind.Deallocate)
        {
            prepared.Note(discards ? new(SqlKind.Deallocate) : statement);
        }
    }

    /// <summary>Outside a transaction, the server has no local values that could hide those of the session.</summary>
    public IEnumerable<Step> ReadSettings(Stay stay, Pipeline pipeline, Scripts scripts, ConnectionSettings settings)
    {
        if (_mayHaveCalled && (catalog.IsOld || _newRoutines.Any(catalog.IsNew)))
        {
            yield return new(catalog.Read(pipeline, _newRoutines));
        }

        string[] changed = [.. _changed];
        string[] watched = _mayHaveCalled ? [.. Watched().Except(changed)] : [];
        string[] reading = watched is [] ? []
            : Array.Exists(watched, IsBuiltIn) ? [SettingSql.SelectEach(watched), SetInSession]
            : [SettingSql.SelectEach(watched)];
        yield return pipeline.Ask([.. changed.Select(SettingSql.SelectAsHex), .. reading]);
        foreach ((string name, string? hex) in changed.Zip(pipeline.Rows))
        {
            settings.Keep(name, ConnectionSettings.FromHex(hex));
        }

        string?[] setInSession = [.. pipeline.Rows.Skip(changed.Length + watched.Length)];
        foreach ((string name, string? hex) in watched.Zip(pipeline.Rows.Skip(changed.Length)))
        {
            if (SettingSql.IsTooLong(hex!))
            {
                yield return scripts.Reject(Stay.LimitCode, SettingSql.TooLong);
            }

            string value = ConnectionSettings.FromHex(hex)!;
            if (settings.Current.Values.ContainsKey(name)
                || (IsBuiltIn(name) ? setInSession.Contains(name) : value != DefaultOf(name, stay.Session)))
            {
                settings.Keep(name, value);
            }
        }

        _changed.Clear();
        _newRoutines.Clear();
        (_blocks, _mayHaveCalled) = (new(), false);
    }

    public void NoteDeparture(DriverState driver, OwnSettings<string> settings) => _left =
        (settings, new(driver.Parameters.Values, StringComparer.OrdinalIgnoreCase), driver.Statements.Removals);

    /// <summary>Gives the session what the connection has changed in the branch.</summary>
    public IEnumerable<Step> Return(Stay stay, Pipeline pipeline, PreparedStatements prepared, OwnSettings<string> own)
    {
        foreach ((string name, string value) in _left.Parameters)
        {
            if (stay.Driver.Parameters.Values[name] != value)
            {
                stay.Driver.Parameters.Change(name, value);
            }
        }

        if (_left.Removals != prepared.Table.Removals)
        {
            Array.ForEach([.. stay.Session.Statements.Names.Where(prepared.Lacks)], prepared.CloseInSession);
        }

        (IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> now) =
            (_left.Settings.Values, own.Values);
        IEnumerable<string> changed = before == now ? []
            : before.Keys.Union(now.Keys).Where(name => before.GetValueOrDefault(name) != now.GetValueOrDefault(name));
        yield return pipeline.Ask(SettingSql.InOrder(changed.SelectMany(SettingSql.WithRole).Distinct()).Select(
            name => SettingSql.Set(name, now.GetValueOrDefault(name), isLocal: false)));
    }

    private static bool IsBuiltIn(string name) =>
        name is not (SettingSql.Role or SettingSql.User) && !name.Contains('.', StringComparison.Ordinal);

    private static string DefaultOf(string name, SharedSession session) =>
        name == SettingSql.Role ? "none" : session.Parameters.GetValueOrDefault(name, "");

    /// <summary>The role is always read, because a function in C may have changed it.</summary>
    private IEnumerable<string> Watched() =>
        catalog.Current.Names.Union(catalog.Current.NamesOf([_blocks])).Union([SettingSql.User, SettingSql.Role]);
}
