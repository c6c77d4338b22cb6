using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>Which settings the routines of a database may change, and for how long.</summary>
internal sealed class RoutineSettings(SettingsCatalog catalog)
{
    /// <summary>The name that the reader of a routine gives RESET ALL.</summary>
    private const string All = "all";

    public static readonly RoutineSettings None = new(PostgreSqlSettings.Instance.CatalogOf([]));

    /// <summary>The settings that some routine may change. In most databases there is none.</summary>
    public string[] Names => field ??= NamesOf(Setters);

    private SettingEffects[] Setters => field ??= [.. catalog.Routines.SelectMany(static one => one).Where(Sets)];

    /// <summary>A computed name may be any that a routine, a policy, a view or a default reads.</summary>
    public string[] NamesOf(IEnumerable<SettingEffects> setters) =>
    [
        .. setters.SelectMany(one => SetsAny(one) ? [.. one.Names, .. catalog.Names, SettingSql.User] : one.Names)
            .SelectMany(SettingSql.WithRole).Distinct()
            .Where(name => SettingSql.Follows(name) && PostgreSqlSettings.Instance.AffectsAll(catalog, name)),
    ];

    /// <summary>The statement's own code and the routines that it calls, as far as they change settings.</summary>
    public List<SettingEffects> SettersOf(SqlStatement statement)
    {
        List<SettingEffects> setters = [.. statement.Blocks.Where(Sets)];
        if (Setters is not [] && Array.Exists(statement.Routines, catalog.Routines.Contains))
        {
            HashSet<string> seen = new(statement.Routines, StringComparer.OrdinalIgnoreCase);
            for (Queue<string> waiting = new(seen); waiting.TryDequeue(out string? name);)
            {
                setters.AddRange(catalog.Routines[name].Where(Sets));
                foreach (string called in catalog.Routines[name].SelectMany(one => one.Calls.Keys).Where(seen.Add))
                {
                    waiting.Enqueue(called);
                }
            }
        }

        return setters;
    }

    /// <summary>Whether a change ends with its transaction. Null if the code allows both.</summary>
    /// <param name="name">The setting that has changed.</param>
    /// <param name="called">The setters that the SQL names. If none of them fits, a trigger or a view was it.</param>
    public bool? IsLocal(string name, IEnumerable<SettingEffects> called)
    {
        string[] exact = [name, name == SettingSql.Role ? SettingSql.User : name], any = [SettingEffects.Computed, All];
        bool?[] scopes = ScopesOf(called, [.. exact, .. any]) is [_, ..] ofCalled ? ofCalled
            : ScopesOf(Setters, exact) is [_, ..] ofName ? ofName
            : ScopesOf(Setters, any);
        return scopes is [var only] ? only : null;
    }

    private static bool?[] ScopesOf(IEnumerable<SettingEffects> setters, string[] names) =>
    [
        .. setters.SelectMany(setter => (bool?[])
        [
            .. setter.MaybeLocals.Intersect(names).Select(static _ => (bool?)null),
            .. setter.Locals.Intersect(names).Select(static _ => true),
            .. setter.Lasting.SelectMany(static one => one.Names).Intersect(names).Select(static _ => false),
        ]).Distinct(),
    ];

    private static bool Sets(SettingEffects routine) => routine.Names.Count > 0 || SetsAny(routine);

    private static bool SetsAny(SettingEffects routine) =>
        routine.Calls.ContainsKey(SettingEffects.Computed) || routine.Names.Contains(All);
}
