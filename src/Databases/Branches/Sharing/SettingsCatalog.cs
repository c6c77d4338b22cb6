using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>What a database's routines, policies and views do with settings.</summary>
/// <param name="Names">The settings that are always tracked, because the schema may depend on them.</param>
/// <param name="Known">Further names that matter: built-in settings, or user variables that routines read.</param>
/// <param name="Routines">The routines that have an effect, by their names in any case.</param>
internal sealed record SettingsCatalog(string[] Names, HashSet<string> Known, ILookup<string, SettingEffects> Routines)
{
    /// <summary>True if a trigger of the program may run at the commit. Foreign keys do not count.</summary>
    public bool HasDeferrableTriggers { get; init; }

    /// <summary>What these calls may change, also through further calls. Null if they change nothing.</summary>
    /// <returns>The effects. Their only call is <see cref="SettingEffects.Computed"/>, if a name is computed.</returns>
    public SettingEffects? Follow(IEnumerable<KeyValuePair<string, HashSet<string>>> calls) =>
        EffectsOf(calls) is { MayChange: true } all ? all : null;

    public CommitEffects CommitEffectsOf(IEnumerable<string> routines) =>
        EffectsOf(routines.Select(name => KeyValuePair.Create(name, new HashSet<string>()))).Commit;

    private SettingEffects EffectsOf(IEnumerable<KeyValuePair<string, HashSet<string>>> calls)
    {
        SettingEffects all = new();
        foreach ((string called, HashSet<string> arguments) in calls)
        {
            HashSet<string> words = [.. arguments], seen = new(StringComparer.OrdinalIgnoreCase) { called };
            Queue<string> waiting = new(seen);
            while (waiting.TryDequeue(out string? name))
            {
                foreach (SettingEffects routine in Routines[name])
                {
                    all.Names.UnionWith(routine.Names);
                    all.Locals.UnionWith(routine.Locals);
                    all.Commit |= routine.Commit;
                    all.Lasting.AddRange(routine.Lasting);
                    words.UnionWith(routine.Calls.Values.SelectMany(own => own));
                    routine.Calls.Keys.Where(seen.Add).ToList().ForEach(waiting.Enqueue);
                }
            }

            if (seen.Contains(SettingEffects.Computed))
            {
                all.AddCall(SettingEffects.Computed, words);
            }
        }

        return all;
    }
}
