using System.Collections.Frozen;
using System.Data;
using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>How one database product changes, reads and restores the settings of a session.</summary>
internal abstract partial class SettingsSql
{
    protected const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
        | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;

    private const int NameLengthMax = 127;

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<XaDatabase, CachedCatalog> Cache = [];

    /// <summary>Frequent words before a parenthesis that name no routine, so that the catalog is not needed.</summary>
    private static readonly FrozenSet<string>.AlternateLookup<ReadOnlySpan<char>> Keywords = (
        "all and any array as avg by cast coalesce concat count current_setting else exists found_rows from having in "
        + "join last_insert_id lateral lower max min not now nullif on or over row_count row_number select set_config "
        + "sum then union unnest upper using values when where")
        .Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase).GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>True if writing null restores a setting's default, so that it need not be read beforehand.</summary>
    public virtual bool CanReset => false;

    /// <summary>True if a rollback undoes a change.</summary>
    public virtual bool IsTransactional => false;

    /// <summary>The settings that affect rights or results, and whose changes the server reports by itself.</summary>
    public virtual IReadOnlyList<string> ReportedNames => [];

    /// <summary>
    /// Returns the effects of a command or batch. Null if it has nothing to do with settings, which is the usual case.
    /// </summary>
    public SettingEffects? EffectsOf(object? statement)
    {
        SettingEffects? effects = null;
        if (statement is DbCommand command)
        {
            Parse(command.CommandText, command.CommandType, command.Parameters, ref effects);
        }
        else if (statement is DbBatch batch)
        {
            foreach (DbBatchCommand part in batch.BatchCommands)
            {
                Parse(part.CommandText, part.CommandType, part.Parameters, ref effects);
            }
        }

        return effects;
    }

    public async ValueTask<SettingsCatalog> CatalogAsync(XaDatabase database, SettingsSession session)
    {
        if (!Cache.TryGetValue(database, out CachedCatalog? known)
            || database.Time.GetElapsedTime(known.At) > CacheLifetime)
        {
            known = new(await ReadCatalogAsync(session).ConfigureAwait(false), database.Time.GetTimestamp());
            Cache.AddOrUpdate(database, known);
        }

        return known.Catalog;
    }

    /// <summary>The settings whose names may have been computed from these words. Null if none is found.</summary>
    public abstract Task<string[]?> FindComputedAsync(
        SettingsSession session, SettingsCatalog catalog, HashSet<string> words);

    /// <summary>
    /// Returns the settings among <paramref name="names"/> that differ from their defaults. Only OpenNpgsql needs this.
    /// </summary>
    public virtual Task<object?[]> FindChangedAsync(SettingsSession session, IEnumerable<string> names) =>
        Task.FromResult<object?[]>([]);

    /// <summary>True for a setting that may affect a statement that does not mention it.</summary>
    public abstract bool AffectsAll(SettingsCatalog catalog, string name);

    /// <summary>False for a name that was taken for a setting, such as a column's in a routine's UPDATE.</summary>
    public bool IsSetting(SettingsCatalog catalog, string name) => name is ['@', ..] || AffectsAll(catalog, name);

    /// <summary>The current values, in the order of the names.</summary>
    public abstract Task<object?[]> ReadAsync(SettingsSession session, string[] names);

    /// <summary>Gives the named settings the values that they have in <paramref name="wanted"/>.</summary>
    public abstract Task WriteAsync(SettingsSession session, string[] names, Dictionary<string, object?> wanted);

    /// <summary>
    /// Like <see cref="WriteAsync"/>, but for the rest of the session, and not only for the transaction.
    /// </summary>
    public virtual Task WriteLastingAsync(SettingsSession session, Dictionary<string, object?> wanted) =>
        WriteAsync(session, [.. wanted.Keys], wanted);

    /// <param name="sql">A command's text, or a routine's body.</param>
    /// <param name="parameters">Null for a routine's body.</param>
    /// <param name="effects">Receives the effects. It is created when the first effect is found.</param>
    protected abstract void FindChanges(string sql, DbParameterCollection? parameters, ref SettingEffects? effects);

    protected abstract Task<SettingsCatalog> ReadCatalogAsync(SettingsSession session);

    protected SettingEffects EffectsOfRoutine(string body)
    {
        SettingEffects? effects = null;
        FindChanges(body, null, ref effects);
        FindCalls(body, 0, null, ref effects);
        return effects ?? new();
    }

    /// <summary>The words in literals and parameters. Placeholders such as %s separate words.</summary>
    protected static IEnumerable<string> WordsOf(string sql, DbParameterCollection? parameters) =>
        (parameters?.Cast<DbParameter>().Select(parameter => parameter.Value).OfType<string>() ?? [])
            .Concat(Literal().Matches(sql).Select(literal => literal.Value))
            .SelectMany(text => Word().Matches(text.Length > 4 * NameLengthMax ? "" : text))
            .Select(word => word.Value.ToLowerInvariant()).Where(word => word.Length <= NameLengthMax);

    protected static DbParameter? ParameterOf(DbParameterCollection? parameters, string name) =>
        parameters?.Cast<DbParameter>().FirstOrDefault(parameter =>
            name.Equals(parameter.ParameterName.TrimStart('@', ':', '?'), StringComparison.OrdinalIgnoreCase));

    /// <summary>Replaces a match with spaces, so that all positions stay.</summary>
    protected static string Blank(Match match) => new(' ', match.Length);

    private void Parse(string? text, CommandType type, DbParameterCollection parameters, ref SettingEffects? effects)
    {
        string sql = type == CommandType.StoredProcedure ? $"CALL {text}()" : text ?? "";
        FindChanges(sql, parameters, ref effects);
        if (IsTransactional && Rollback().IsMatch(sql))
        {
            (effects ??= new()).RollsBack = true;
        }

        foreach (ValueMatch first in MayCall().EnumerateMatches(sql))
        {
            FindCalls(sql, first.Index, parameters, ref effects);
            break;
        }
    }

    private static void FindCalls(string sql, int from, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        string[]? words = null;
        for (int at = sql.IndexOf('(', from); at >= 0; at = sql.IndexOf('(', at + 1))
        {
            ReadOnlySpan<char> before = sql.AsSpan(0, at).TrimEnd().TrimEnd("\"`");
            int start = before.Length;
            while (start > 0 && (char.IsLetterOrDigit(before[start - 1]) || before[start - 1] is '_' or '$'))
            {
                start--;
            }

            if (start < before.Length && !Keywords.Contains(before[start..]))
            {
                (effects ??= new()).AddCall(before[start..].ToString(), words ??= [.. WordsOf(sql, parameters)]);
            }
        }
    }

    [GeneratedRegex(@"(^|;|\*/|--.*\n)\s*(SELECT|CALL|DO|WITH)\b", Options)]
    private static partial Regex MayCall();

    [GeneratedRegex(@"ROLLBACK\b(?<=(^|;|\*/|--.*\n)\s*ROLLBACK)", Options)]
    private static partial Regex Rollback();

    [GeneratedRegex("'(?>[^']+|'')*'", Options)]
    private static partial Regex Literal();

    [GeneratedRegex(@"(?<!%)[\w.]+", Options)]
    private static partial Regex Word();

    private sealed record CachedCatalog(SettingsCatalog Catalog, long At);
}
