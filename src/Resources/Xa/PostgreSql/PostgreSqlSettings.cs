using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>PostgreSQL's run-time parameters, including the role and custom ones such as app.tenant.</summary>
internal sealed partial class PostgreSqlSettings : SettingsSql
{
    private const string Role = "role", User = "session_authorization", Path = "search_path";

    /// <summary>
    /// No catalog lists custom settings. Those that matter are named in functions, policies, views and defaults, after
    /// SET or as a call's first argument. The function IDs are those of current_setting and of the user's functions.
    /// </summary>
    private const string Literals = """
        SELECT DISTINCT lower((regexp_matches(code,
            '(?:[(][[:space:]]*''+|set[[:space:]]+(?:local |session )?"?(?=[[:alnum:]_]+[.]))'
            '([[:alpha:]_][[:alnum:]_.]*)', 'gi'))[1])
        FROM (
            SELECT prosrc FROM pg_catalog.pg_proc WHERE oid >= 16384
            UNION SELECT concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
                FROM pg_catalog.pg_policy
            UNION SELECT pg_get_ruledef(oid) FROM pg_catalog.pg_rewrite
                WHERE oid >= 16384 AND ev_action::text ~ ':funcid (2077|3294|[0-9]{5,}) '
            UNION SELECT pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef
                WHERE adbin::text ~ ':funcid (2077|3294|[0-9]{5,}) ') AS found (code)
        """;

    /// <summary>The local reset returns the default, and ends with the statement.</summary>
    private const string Changed = """
        SELECT 1 FROM unnest(string_to_array(@ccr_0, ',')) AS name
        WHERE CASE WHEN current_setting(name, true) <> ''
            AND name NOT IN (SELECT s.name FROM pg_catalog.pg_settings s WHERE source <> 'session')
            THEN current_setting(name) <> set_config(name, NULL, true) END
        LIMIT 1
        """;

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<XaDatabase, CachedNames> Cache = [];

    public static PostgreSqlSettings Instance { get; } = new();

    /// <inheritdoc/>
    public override bool CanReset => true;

    /// <inheritdoc/>
    public override void FindChanges(string sql, DbParameterCollection parameters, ref List<string>? names)
    {
        for (Match match = Change().Match(sql); match.Success; match = match.NextMatch())
        {
            IEnumerable<string> found = match.Groups["name"] is { Success: true } name
                ? [name.Value]
                : parameters.Cast<DbParameter>().Select(parameter => parameter.Value).OfType<string>()
                    .Where(text => Name().IsMatch(text));
            (names ??= []).AddRange(found.Select(Canonical));
        }
    }

    /// <inheritdoc/>
    public override async ValueTask<string[]> IndirectAsync(XaDatabase database, SettingsSession session)
    {
        if (!Cache.TryGetValue(database, out CachedNames? known)
            || database.Time.GetElapsedTime(known.At) > CacheLifetime)
        {
            ILookup<bool, string> hasDot = (await session.QueryAsync(Literals).ConfigureAwait(false)).OfType<string>()
                .ToLookup(text => text.Contains('.', StringComparison.Ordinal));

            // A prefix, as in current_setting('app.' || key), may be completed by any of the words.
            IEnumerable<string> custom = hasDot[true].SelectMany(text =>
                text is [.., '.' or '_'] ? hasDot[false].Select(word => text + word) : [text]);
            known = new CachedNames([Path, Role, .. custom], database.Time.GetTimestamp());
            Cache.AddOrUpdate(database, known);
        }

        return known.Names;
    }

    /// <inheritdoc/>
    public override Task<object?[]> ReadAsync(SettingsSession session, string[] names) => session.QueryAsync(
        "SELECT pg_catalog.current_setting(name, true) FROM unnest(string_to_array(@ccr_0, ',')) AS name",
        string.Join(',', names));

    /// <inheritdoc/>
    public override async ValueTask<bool> HasIndirectChangesAsync(XaDatabase database, SettingsSession session)
    {
        string[] names = await IndirectAsync(database, session).ConfigureAwait(false);
        return await session.QueryAsync(Changed, string.Join(',', names)).ConfigureAwait(false) is [_, ..];
    }

    /// <summary>The role is set last: it may lack the right to set the others, and a new user resets it.</summary>
    public override Task WriteAsync(SettingsSession session, string[] names, Dictionary<string, object?> wanted)
    {
        (string Name, object? Value)[] steps =
        [
            (Role, "none"),
            .. names.Union([Role]).OrderBy(name => name == Role).ThenBy(name => name != User)
                .Select(name => (name, wanted[name])),
        ];
        return session.QueryAsync(
            "SELECT " + string.Join(
                ", ", steps.Select((_, i) => $"pg_catalog.set_config(@ccr_{2 * i}, @ccr_{(2 * i) + 1}, true)")),
            [.. steps.SelectMany(step => (object?[])[step.Name, step.Value])]);
    }

    private static string Canonical(string name) =>
        string.Concat(name.Where(c => c != '"').Select(char.ToLowerInvariant)) switch
        {
            "schema" => Path,
            "time" => "timezone",
            "authorization" => User,
            string other => other,
        };

    /// <summary>SET or RESET at the start of a statement, or set_config. Transaction modes belong to all.</summary>
    [GeneratedRegex(
        """
        SET(?<=(^|[;']|\*/|--.*\n|\b(BEGIN|THEN|ELSE))\s*(RE)?SET)\s+(?>((SESSION|LOCAL)\s+)*)
            (?!TRANSACTION|CHARACTERISTICS|CONSTRAINTS)(?<name>[\w."]+)
        |SET_CONFIG\s*\(\s*(?!'TRANSACTION_)('(?<name>[\w.]+)')?
        """,
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture
        | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Change();

    [GeneratedRegex(@"^[A-Za-z_][\w.]{0,127}\z")]
    private static partial Regex Name();

    private sealed record CachedNames(string[] Names, long At);
}
