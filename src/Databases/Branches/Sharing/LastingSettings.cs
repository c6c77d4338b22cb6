using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>
/// The session-level settings that an open connection has made. The connection gets another session when a transaction
/// begins or ends. Its changes are then repeated there. If a change cannot be repeated, its values are read from the
/// old session. If that is not possible either, statements are rejected until the change is made again.
/// </summary>
internal sealed class LastingSettings(XaDatabase database, SettingsSql sql)
{
    private List<Entry> _entries = [];
    private Entry[] _beforeBranch = [];
    private bool _isRepeating;
    private int _sessionStart;

    /// <summary>What <see cref="ReadAsync"/> has found for each entry. Another thread may set it.</summary>
    private volatile Dictionary<Entry, Entry?>? _read;

    public SettingsSql Sql => sql;

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>Counts the changes, for <see cref="RolledBack"/>.</summary>
    public int Position { get; private set; }

    /// <summary>True if <see cref="ReadAsync"/> has something to do.</summary>
    public bool NeedsReading => _entries.Exists(static entry => entry is { IsUnrepeatable: true, IsLost: false });

    public bool HasLost => !_isRepeating && _entries.Exists(static entry => entry.IsLost);

    public void Forget()
    {
        _entries.Clear();
        (_beforeBranch, _read) = ([], null);
    }

    public void JoinsBranch() => _beforeBranch = [.. _entries];

    /// <summary>The connection is about to get another session.</summary>
    public void LeavesSession(bool isRolledBack)
    {
        _sessionStart = Position;
        Dictionary<Entry, Entry?>? read = Interlocked.Exchange(ref _read, null);
        _entries =
        [
            .. (isRolledBack && sql.IsTransactional ? _beforeBranch : [.. _entries])
                .Select(entry => read is null ? entry : read.GetValueOrDefault(entry, entry)).OfType<Entry>()
                .Select(entry => entry with { IsLost = entry.IsUnrepeatable }),
        ];
    }

    /// <summary>
    /// Records a rollback, which may have undone changes. Those changes are not repeated. Their values are read
    /// instead.
    /// </summary>
    /// <param name="since">The <see cref="Position"/> to which the rollback returns, or null if it is unknown.</param>
    public void RolledBack(int? since)
    {
        if (sql.IsTransactional && Position > (since ??= _sessionStart))
        {
            _entries = _entries.ConvertAll(
                entry => entry.Position > since ? entry with { Change = new(entry.Change.Names) } : entry);
        }
    }

    /// <summary>Reads the values that cannot be repeated, from a session that has no transaction any more.</summary>
    /// <param name="session">The session that the connection is about to leave.</param>
    /// <param name="isOwn">False for a setting that may have another connection's value there.</param>
    public async Task ReadAsync(SettingsSession session, Func<string, bool> isOwn)
    {
        Dictionary<Entry, Entry?> read = new(ReferenceEqualityComparer.Instance);
        foreach (Entry entry in _entries.FindAll(static one => one is { IsUnrepeatable: true, IsLost: false }))
        {
            SettingsCatalog catalog = await sql.CatalogAsync(database, session).ConfigureAwait(false);
            Entry? named = read[entry] = await HiddenChangesAsync(entry, catalog, session).ConfigureAwait(false)
                ?? Classified(entry with { IsLost = true }, catalog);
            if (named?.Change.Names is { } names && names.All(name => name != SettingEffects.Computed && isOwn(name)))
            {
                object?[] values = await sql.ReadAsync(session, names).ConfigureAwait(false);
                read[entry] = new Entry(named.Change) { Values = names.Zip(values).ToDictionary() };
            }
        }

        _read = read;
    }

    /// <summary>Executes the changes through the connection, in its new session.</summary>
    public async Task RepeatAsync(SettingsSession session)
    {
        _isRepeating = true;
        try
        {
            foreach (Entry entry in _entries.Where(one => !one.IsUnrepeatable))
            {
                await (entry.Values is { } values
                    ? sql.WriteLastingAsync(session, values)
                    : session.QueryAsync(entry.Change.Sql!, entry.Change.Parameters)).ConfigureAwait(false);
            }
        }
        finally
        {
            _isRepeating = false;
        }
    }

    public void Executed(SettingEffects effects)
    {
        if (_isRepeating)
        {
            return;
        }

        foreach (LastingChange change in effects.Lasting)
        {
            Entry made = new(change) { Position = ++Position };
            _entries = [.. _entries.Select(entry => entry.After(change)).OfType<Entry>(), made];
        }

        foreach (string routine in effects.Calls.Keys.Where(name => name != SettingEffects.Computed))
        {
            _entries.RemoveAll(entry => routine.Equals(entry.Routine, StringComparison.OrdinalIgnoreCase));
            _entries.Add(new(new([]), routine));
        }

        if (effects.RollsBack)
        {
            RolledBack(since: null);
        }
    }

    /// <summary>Uses the catalog to find which of the lost changes and calls matter.</summary>
    public async Task<bool> ClassifyAsync(SettingsSession session)
    {
        if (_entries.Exists(static entry => entry is { IsLost: true, AffectsAll: null }))
        {
            SettingsCatalog catalog = await sql.CatalogAsync(database, session).ConfigureAwait(false);
            _entries = [.. _entries.Select(entry => Classified(entry, catalog)).OfType<Entry>()];
        }

        return true;
    }

    /// <summary>
    /// Rejects a statement that may depend on a lost setting. A statement that makes a setting may always run. The
    /// statement has exclusive use of the session during the call.
    /// </summary>
    /// <param name="statement">The SQL of a command or a batch.</param>
    /// <param name="effects">The statement's effects.</param>
    /// <param name="session">
    /// A branch's session. Null outside a transaction, where the entries were classified when the connection opened.
    /// </param>
    public async Task ThrowIfLostAsync(SqlScript statement, SettingEffects? effects, SettingsSession? session)
    {
        // SET and LOCK must precede every query of their transaction, including the catalog query.
        if (statement.First.IsAtEndOfText || effects is { Lasting: [_, ..] } || statement.IsOnly("SET", "LOCK"))
        {
            return;
        }

        await (session is { } branch ? ClassifyAsync(branch) : Task.CompletedTask).ConfigureAwait(false);
        Entry[] lost = [.. _entries.Where(entry => entry.IsLost)];
        if (!lost.Any(entry => entry.Routine is { } routine && effects?.Calls.ContainsKey(routine) == true)
            && Array.Find(lost, entry => entry.AffectsAll == true || entry.Change.Names.Any(IsMentioned)) is { } one)
        {
            string what = one.Routine is not null ? $"what {one.Routine} has set"
                : one.Change.Names is [SettingEffects.Computed] ? "a setting with a computed name"
                : string.Join(", ", one.Change.Names);
            throw new InvalidOperationException(
                $"The connection to {database.Name} got another session when a transaction began or ended, and Ccr "
                + $"cannot restore {what} there. Nothing was executed. Set it again, or close the connection first.");
        }

        bool IsMentioned(string name) => sql.Mentions(statement, name);
    }

    /// <summary>
    /// If this login may not read the body of the entry's routine, returns an entry for all user variables. Otherwise
    /// returns null.
    /// </summary>
    private async Task<Entry?> HiddenChangesAsync(Entry entry, SettingsCatalog catalog, SettingsSession session) =>
        entry.Routine is { } routine && catalog.Follow([new(routine, [])]) is { Calls.Count: > 0 } called
        && await sql.FindComputedAsync(session, catalog, []).ConfigureAwait(false) is [_, ..] names
            ? Classified(
                new(new([.. names.Union(called.Lasting.SelectMany(change => change.Names))])) { IsLost = true },
                catalog)
            : null;

    /// <summary>
    /// Returns the entry with the settings that it affects, or null for a call that leaves no setting behind.
    /// </summary>
    private Entry? Classified(Entry entry, SettingsCatalog catalog)
    {
        if (entry is not { IsLost: true, AffectsAll: null })
        {
            return entry;
        }

        IEnumerable<string> names = entry.Routine is null
            ? entry.Change.Names
            : catalog.Follow([new(entry.Routine, [])])?.Lasting.SelectMany(change => change.Names).Distinct() ?? [];
        string[] real = [.. names.Where(name => name == SettingEffects.Computed || sql.IsSetting(catalog, name))];
        bool affectsAll = real.Any(name => name == SettingEffects.Computed || sql.AffectsAll(catalog, name));
        return real is [] ? null : entry with { Change = new(real), AffectsAll = affectsAll };
    }

    /// <summary>A change, or the call of a routine that may have made changes.</summary>
    private sealed record Entry(LastingChange Change, string? Routine = null)
    {
        /// <summary>The values that the change has left in an earlier session, if they were read.</summary>
        public Dictionary<string, object?>? Values { get; init; }

        public int Position { get; init; }

        public bool IsUnrepeatable => Change.Sql is null && Values is null;

        /// <summary>True if the change was made in an earlier session, and cannot be repeated.</summary>
        public bool IsLost { get; init; }

        /// <summary>
        /// False if the change matters only to statements that mention the setting. Null until the catalog was
        /// consulted.
        /// </summary>
        public bool? AffectsAll { get; init; }

        /// <summary>Returns what remains of this entry after a later change, or null if nothing remains.</summary>
        public Entry? After(LastingChange later)
        {
            string[] left = [.. Change.Names.Except(later.Names)];
            return left.Length == Change.Names.Length ? this
                : left is [] ? null
                : this with { Change = Change with { Names = left } };
        }
    }
}
