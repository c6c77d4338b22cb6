using System.Collections.Frozen;
using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>How one database product changes, reads and restores the settings of a session.</summary>
internal abstract partial class SettingsSql
{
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

    /// <summary>True if the driver resets a connection that is closed and opened again in one transaction.</summary>
    public virtual bool ResetsAtClose => false;

    /// <summary>The settings that affect rights or results, and whose changes the server reports by itself.</summary>
    public virtual IReadOnlyList<string> ReportedNames => [];

    /// <summary>
    /// Returns the effects of a command or batch. Null if it has nothing to do with settings, which is the usual case.
    /// </summary>
    public SettingEffects? EffectsOf(object? statement, SqlScript sql)
    {
        SettingEffects? effects = null;
        if (statement is DbCommand command)
        {
            Parse(sql, command.Parameters, ref effects);
        }
        else if (statement is DbBatch batch)
        {
            foreach (DbBatchCommand part in batch.BatchCommands)
            {
                string text = SqlScript.TextOf(part.CommandType, part.CommandText);
                Parse(sql with { Text = text }, part.Parameters, ref effects);
            }
        }

        return effects is null || IsOfOutbox(sql) ? null : effects;
    }

    /// <summary>The routines that a query, CALL or DO may call.</summary>
    public static IEnumerable<string> RoutinesOf(SqlCursor statement) =>
        IsCaller(statement) ? RoutinesIn(SqlScript.CodeOf(statement)) : [];

    /// <summary>True for the statement that stores a message. It needs no setting, and no lasting lock.</summary>
    public virtual bool IsOfOutbox(SqlScript sql) => false;

    /// <summary>False for a setting that only limits or labels the work.</summary>
    public virtual bool AffectsResults(string name) => true;

    /// <summary>
    /// Returns a value that changes with each write to a table with a deferred trigger, or null if there was none.
    /// </summary>
    /// <param name="session">The branch's session.</param>
    /// <param name="areAllDeferred">Triggers count too that are not deferred by default.</param>
    public virtual Task<object?> CountDeferredWritesAsync(SettingsSession session, bool areAllDeferred) =>
        Task.FromResult<object?>(null);

    /// <summary>Asks the session how it reads a text. Null if the question would change the text's result.</summary>
    public abstract Task<SqlScanner?> AskScannerAsync(SettingsSession session, string sql);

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

    /// <summary>True if the SQL names a setting for which <see cref="AffectsAll"/> is false.</summary>
    public virtual bool Mentions(SqlScript sql, string name) => false;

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
    protected abstract void FindChanges(SqlScript sql, DbParameterCollection? parameters, ref SettingEffects? effects);

    protected abstract Task<SettingsCatalog> ReadCatalogAsync(SettingsSession session);

    protected SettingEffects EffectsOfRoutine(SqlScript body)
    {
        SettingEffects? effects = null;
        FindChanges(body, null, ref effects);
        FindCalls(body.TokensOfBody(), null, ref effects);
        return effects ?? new();
    }

    /// <summary>The words in literals and parameters. Placeholders such as %s separate words.</summary>
    protected static IEnumerable<string> WordsOf(IEnumerable<SqlCursor> tokens, DbParameterCollection? parameters) =>
        (parameters?.Cast<DbParameter>().Select(parameter => parameter.Value) ?? [])
            .Concat(tokens.Where(token => token.Kind == TokenKind.Literal).Select(literal => literal.Value))
            .OfType<string>()
            .SelectMany(text => Word().Matches(text.Length > 4 * NameLengthMax ? "" : text))
            .Select(word => word.Value.ToLowerInvariant()).Where(word => word.Length <= NameLengthMax);

    protected static DbParameter? ParameterOf(DbParameterCollection? parameters, string name) =>
        parameters?.Cast<DbParameter>().FirstOrDefault(parameter =>
            name.Equals(parameter.ParameterName.TrimStart('@', ':', '?'), StringComparison.OrdinalIgnoreCase));

    private void Parse(SqlScript sql, DbParameterCollection parameters, ref SettingEffects? effects)
    {
        FindChanges(sql, parameters, ref effects);
        if (IsTransactional && sql.MayHave("ROLLBACK") && sql.Any(static statement => statement.Is("ROLLBACK")))
        {
            (effects ??= new()).RollsBack = true;
        }

        if (!sql.Text.Contains('(', StringComparison.Ordinal))
        {
            return;
        }

        for (SqlCursor statement = sql.First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            if (IsCaller(statement))
            {
                FindCalls(SqlScript.CodeOf(statement), parameters, ref effects);
            }
        }
    }

    private static bool IsCaller(SqlCursor statement) =>
        SqlVerbs.VerbOf(statement).IsAny("SELECT", "CALL", "DO", "WITH");

    private static IEnumerable<string> RoutinesIn(IEnumerable<SqlCursor> tokens)
    {
        foreach (SqlCursor token in tokens)
        {
            if (token.Is("(") && token.Before is { IsName: true } name && !Keywords.Contains(name.Text)
                && name.Value is [_, ..] routine)
            {
                yield return routine;
            }
        }
    }

    private static void FindCalls(
        IEnumerable<SqlCursor> tokens, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        string[]? words = null;
        foreach (string routine in RoutinesIn(tokens))
        {
            (effects ??= new()).AddCall(routine, words ??= [.. WordsOf(tokens, parameters)]);
        }
    }

    [GeneratedRegex(@"(?<!%)[\w.]+")]
    private static partial Regex Word();

    private sealed record CachedCatalog(SettingsCatalog Catalog, long At);
}
