using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>The changes to the session's settings that the text of statements, or of a routine, shows.</summary>
internal sealed class SettingEffects
{
    /// <summary>The key in <see cref="Calls"/> for a change of a setting whose name is computed.</summary>
    public const string Computed = "";

    private const int WordsMax = 256;

    /// <summary>The settings that may change. A superfluous name costs only time.</summary>
    public HashSet<string> Names { get; } = [];

    /// <summary>
    /// The settings that are set for the transaction only. The set may include <see cref="Computed"/>.
    /// </summary>
    public HashSet<string> Locals => field ??= [];

    /// <summary>The settings for which is_local is computed. <see cref="Add"/> leaves them out.</summary>
    public HashSet<string> MaybeLocals => field ??= [];

    /// <summary>The custom settings that are read.</summary>
    public HashSet<string> Reads { get; } = [];

    /// <summary>The routines that may be called, each with the words from which it may compute a name.</summary>
    public Dictionary<string, HashSet<string>> Calls { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The changes that outlast the transaction, in their order. <see cref="Add"/> leaves them out.</summary>
    public List<LastingChange> Lasting { get; } = [];

    /// <summary>The text has a ROLLBACK, which may undo earlier changes and its own.</summary>
    public bool RollsBack { get; set; }

    /// <summary>What else the text does that the commit depends on. <see cref="Add"/> leaves it out.</summary>
    public CommitEffects Commit { get; set; }

    public bool MayChange => Names.Count + Calls.Count > 0;

    public void Add(SettingEffects later)
    {
        Locals.ExceptWith(later.Names);
        Names.UnionWith(later.Names);
        Locals.UnionWith(later.Locals);
        foreach ((string routine, HashSet<string> words) in later.Calls)
        {
            AddCall(routine, words);
        }
    }

    public void AddCall(string routine, IEnumerable<string> words)
    {
        if (!Calls.TryGetValue(routine, out HashSet<string>? known))
        {
            Calls[routine] = known = [];
        }

        known.UnionWith(words.Take(WordsMax - known.Count));
    }
}

/// <summary>A change that stays in a session after its transaction.</summary>
/// <param name="Names">The settings.</param>
/// <param name="Sql">
/// The SQL that repeats the change in another session. Null if that could give another value, or do other work.
/// </param>
/// <param name="Parameters">The values of @ccr_0, @ccr_1 and so on.</param>
internal sealed record LastingChange(string[] Names, string? Sql = null, params object?[] Parameters);
