using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>PostgreSQL's run-time parameters, including the role and custom ones such as app.tenant.</summary>
internal sealed partial class PostgreSqlSettings : SettingsSql
{
    private const string Role = "role", User = "session_authorization", Path = "search_path";
    private const int PairedWordsMax = 48;

    /// <summary>
    /// No catalog lists custom settings. Those that matter are named in functions, policies, views and defaults, after
    /// SET or as a call's first argument. The function IDs are those of current_setting and of the user's functions.
    /// A body in BEGIN ATOMIC or RETURN has no source text. The setters are the routines that may change a setting,
    /// take an advisory lock or notify, and their callers.
    /// </summary>
    public const string Catalog = """
        WITH RECURSIVE routines (name, code) AS (
            SELECT lower(proname), lower(CASE prosrc WHEN '' THEN pg_catalog.pg_get_functiondef(oid) ELSE prosrc END)
            FROM pg_catalog.pg_proc WHERE oid >= 16384 AND probin IS NULL),
        calls (name, called) AS MATERIALIZED (
            SELECT DISTINCT name, (regexp_matches(code, '([[:alnum:]_$]+)"?[[:space:]]*[(]', 'g'))[1] FROM routines),
        setters (name) AS (
            SELECT name FROM routines WHERE code ~ ('set_config|advisory_|notify|'
                '(^|[;''$]|[*]/|--[[:print:]]*|begin|then|else|loop)[[:space:]]*(re)?set[[:space:]]')
            UNION SELECT c.name FROM calls c JOIN setters s ON c.called = s.name)
        SELECT DISTINCT 'word', lower((regexp_matches(code,
            '(?:[(][[:space:]]*''+|set[[:space:]]+(?:local |session )?"?(?=[[:alnum:]_]+[.]))'
            '([[:alpha:]_][[:alnum:]_.]*)', 'gi'))[1]), ''
        FROM (
            SELECT code FROM routines
            UNION SELECT concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
                FROM pg_catalog.pg_policy
            UNION SELECT pg_get_ruledef(oid) FROM pg_catalog.pg_rewrite
                WHERE oid >= 16384 AND ev_action::text ~ ':funcid (2077|3294|[0-9]{5,}) '
            UNION SELECT pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef
                WHERE adbin::text ~ ':funcid (2077|3294|[0-9]{5,}) ') AS found (code)
        UNION ALL SELECT 'setting', lower(name), '' FROM pg_catalog.pg_settings
            WHERE context = 'user' AND name NOT LIKE 'transaction%'
        UNION ALL SELECT 'routine', name, code FROM routines WHERE name IN (SELECT name FROM setters)
        UNION ALL SELECT 'deferrable', '', '' WHERE EXISTS (
            SELECT FROM pg_catalog.pg_trigger WHERE tgdeferrable AND tgfoid >= 16384)
        """;

    /// <summary>
    /// The counters may include earlier transactions of the session, so only tables with a writer's lock count. Without
    /// counters, each reading differs.
    /// </summary>
    private const string DeferredWrites = """
        SELECT (sum(pg_stat_get_xact_tuples_inserted(relation) + pg_stat_get_xact_tuples_updated(relation)
                + pg_stat_get_xact_tuples_deleted(relation))
            + CASE WHEN current_setting('track_counts')::boolean THEN 0 ELSE random() END)::text
        FROM pg_catalog.pg_locks WHERE pid = pg_backend_pid() AND mode = 'RowExclusiveLock' AND relation IN (
            SELECT tgrelid FROM pg_catalog.pg_trigger
            WHERE tgdeferrable AND tgfoid >= 16384 AND tgenabled <> 'D' AND (tginitdeferred OR @ccr_0))
        """;

    /// <summary>
    /// Selects the settings that differ from their defaults. A local reset returns the default, and the query then
    /// restores the value at once.
    /// </summary>
    private const string Changed = """
        SELECT name FROM (
            SELECT name, current_setting(name, true) AS value FROM unnest(string_to_array(@ccr_0, ',')) AS name
            OFFSET 0) AS now
        WHERE CASE WHEN value <> '' AND name NOT IN (SELECT s.name FROM pg_catalog.pg_settings s
                WHERE source <> 'session')
            THEN set_config(name, NULL, true) <> set_config(name, value, true) END
        """;

    public static PostgreSqlSettings Instance { get; } = new();

    /// <inheritdoc/>
    public override bool CanReset => true;

    /// <inheritdoc/>
    public override bool IsTransactional => true;

    /// <inheritdoc/>
    public override bool ResetsAtClose => true;

    /// <inheritdoc/>
    public override IReadOnlyList<string> ReportedNames { get; } = [User, "TimeZone", "DateStyle", "IntervalStyle"];

    /// <inheritdoc/>
    public override bool IsOfOutbox(SqlScript sql) =>
        sql.Text.Contains("INSERT INTO ccr.outbox", StringComparison.Ordinal);

    /// <inheritdoc/>
    public override bool AffectsResults(string name) => IsCustom(name) || !(name == "application_name"
        || name.EndsWith("_timeout", StringComparison.Ordinal) || name.EndsWith("_mem", StringComparison.Ordinal));

    /// <inheritdoc/>
    public override async Task<object?> CountDeferredWritesAsync(SettingsSession session, bool areAllDeferred) =>
        (await session.QueryAsync(DeferredWrites, areAllDeferred).ConfigureAwait(false))[0];

    /// <inheritdoc/>
    public override async Task<SqlScanner?> AskScannerAsync(SettingsSession session, string sql) =>
        PostgreSqlScanner.Of(await session.QueryAsync("SHOW standard_conforming_strings").ConfigureAwait(false)
            is not ["off"]);

    /// <summary>A custom setting exists once it has been set, so the session confirms a guess.</summary>
    public override async Task<string[]?> FindComputedAsync(
        SettingsSession session, SettingsCatalog catalog, HashSet<string> words)
    {
        string[] parts = [.. words.Take(PairedWordsMax)];
        string[] guesses =
        [
            .. parts.SelectMany(_ => parts, (first, second) => (string[])[first + second, $"{first}.{second}"])
                .SelectMany(both => both).Where(IsCustom).Union(words.Where(word => AffectsAll(catalog, word))),
        ];
        object?[] values = guesses is [] ? [] : await ReadAsync(session, guesses).ConfigureAwait(false);
        return guesses.Where((_, i) => values[i] is not null).ToArray() is [_, ..] found ? found : null;
    }

    /// <inheritdoc/>
    public override Task<object?[]> FindChangedAsync(SettingsSession session, IEnumerable<string> names) =>
        session.QueryAsync(Changed, string.Join(',', names.Where(name => name is Path or Role || IsCustom(name))));

    /// <inheritdoc/>
    public override bool AffectsAll(SettingsCatalog catalog, string name) =>
        name is Role or User || IsCustom(name) || catalog.Known.Contains(name);

    /// <inheritdoc/>
    public override Task<object?[]> ReadAsync(SettingsSession session, string[] names) => session.QueryAsync(
        "SELECT pg_catalog.current_setting(name, true) FROM unnest(string_to_array(@ccr_0, ',')) AS name",
        string.Join(',', names));

    /// <summary>
    /// The role is set last, because it may lack the right to set the other settings, and because a new session user
    /// resets it.
    /// </summary>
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

    /// <inheritdoc/>
    public override async Task WriteLastingAsync(SettingsSession session, Dictionary<string, object?> wanted)
    {
        foreach (string name in wanted.Keys.Where(name => wanted[name] is not null)
            .OrderBy(name => name == Role).ThenBy(name => name != User))
        {
            await session.QueryAsync(Repeat, name, wanted[name]).ConfigureAwait(false);
        }
    }

    /// <param name="values">The values of all rows of <see cref="Catalog"/>.</param>
    public SettingsCatalog CatalogOf(IEnumerable<object?> values)
    {
        ILookup<string, (string Name, string Code)> rows =
            values.Chunk(3).ToLookup(row => $"{row[0]}", row => ($"{row[1]}", $"{row[2]}"));
        ILookup<bool, string> hasDot =
            rows["word"].Select(row => row.Name).ToLookup(text => text.Contains('.', StringComparison.Ordinal));

        // A prefix, as in current_setting('app.' || key), may be completed by any of the words.
        IEnumerable<string> custom = hasDot[true].SelectMany(text =>
            text is [.., '.' or '_'] ? hasDot[false].Select(word => text + word) : [text]);
        return new SettingsCatalog(
            [Path, Role, .. custom], [.. rows["setting"].Select(row => row.Name)],
            rows["routine"].ToLookup(
                row => row.Name, row => EffectsOfRoutine(new(row.Code, PostgreSqlScanner.Of(hasStandardStrings: true))),
                StringComparer.OrdinalIgnoreCase))
        {
            HasDeferrableTriggers = rows.Contains("deferrable"),
        };
    }

    /// <inheritdoc/>
    protected override async Task<SettingsCatalog> ReadCatalogAsync(SettingsSession session) =>
        CatalogOf(await session.QueryAsync(Catalog).ConfigureAwait(false));
}
