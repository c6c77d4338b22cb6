using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>PostgreSQL's run-time parameters, including the role and custom ones such as app.tenant.</summary>
internal sealed partial class PostgreSqlSettings : SettingsSql
{
    private const string Role = "role", User = "session_authorization", Path = "search_path";

    /// <summary>No catalog lists custom settings. Those that matter are named in functions and policies.</summary>
    private const string CustomNames = """
        SELECT DISTINCT lower((regexp_matches(code,
            '(?:(?:set_config|current_setting)[[:space:]]*[(][[:space:]]*''+|set[[:space:]]+(?:local |session )?"?)'
            '([[:alnum:]_]+[.][[:alnum:]_.]+)', 'gi'))[1])
        FROM (
            SELECT prosrc FROM pg_catalog.pg_proc WHERE oid >= 16384
            UNION SELECT concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
            FROM pg_catalog.pg_policy) AS found (code)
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
            object?[] custom = await session.QueryAsync(CustomNames).ConfigureAwait(false);
            known = new CachedNames([Path, Role, .. custom.OfType<string>()], database.Time.GetTimestamp());
            Cache.AddOrUpdate(database, known);
        }

        return known.Names;
    }

    /// <inheritdoc/>
    public override Task<object?[]> ReadAsync(SettingsSession session, string[] names) => session.QueryAsync(
        "SELECT pg_catalog.current_setting(name, true) FROM unnest(string_to_array(@ccr_0, ',')) AS name",
        string.Join(',', names));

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
