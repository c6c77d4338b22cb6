using Ccr.Databases.Branches.Sharing;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <content>Reads the settings of the last connection, and restores those of the next.</content>
internal sealed partial class SharedSettings
{
    /// <summary>The connection that has a setting whose name Ccr could not find. It keeps the session.</summary>
    private ConnectionSettings? _withUnknown;

    /// <param name="next">The connection that gets the session.</param>
    /// <param name="effects">The effects of that connection's statement.</param>
    /// <param name="isCertain">False if the catalog may show that the switch is needless.</param>
    /// <param name="session">The branch's session.</param>
    /// <param name="isBoundary">The last changes must be recorded, even if the connection stays the same.</param>
    private async ValueTask<bool> SwitchAsync(
        ConnectionSettings next, SettingEffects? effects, bool isCertain, SettingsSession session,
        bool isBoundary = false)
    {
        SettingsCatalog catalog = await sql.CatalogAsync(branch.Where, session).ConfigureAwait(false);
        SettingEffects? setters = catalog.Follow(effects?.Calls ?? []), calling = HasOwnDefaults ? setters : null;
        bool goesOn = next == _last && !isBoundary;
        if (!isCertain && calling is null && (goesOn || catalog.Follow(_lastEffects?.Calls ?? []) is null)
            && !(catalog.HasDeferrableTriggers && (setters is not null || effects is { Names.Count: > 0 })
                && MayHitTriggersOfOthers(next)))
        {
            _lastEffects = goesOn ? _lastEffects : null;
            Executes(next, effects, callsSetter: setters is not null);
            return false;
        }

        (string[] byNextCalls, _) = await NamesOfAsync(calling, catalog, session).ConfigureAwait(false);
        string[] further = [.. byNextCalls, .. effects?.Names ?? [], .. effects?.Reads ?? []];
        Values actual = await RecordLastAsync(session, further).ConfigureAwait(false);
        await RestoreAsync(next, actual, IsMadeNext, session).ConfigureAwait(false);
        Executes(next, effects, callsSetter: setters is not null);
        return true;

        bool IsMadeNext(string name) => effects?.Names.Contains(name) == true || setters?.Names.Contains(name) == true;
    }

    /// <summary>Records what the last connection has changed. The session then belongs to no connection.</summary>
    /// <param name="session">The branch's session.</param>
    /// <param name="further">Settings that are tracked from now on.</param>
    private async Task<Values> RecordLastAsync(SettingsSession session, string[]? further = null)
    {
        SettingsCatalog catalog = await sql.CatalogAsync(branch.Where, session).ConfigureAwait(false);
        SettingEffects? called = catalog.Follow(_lastEffects?.Calls ?? []);
        (string[] byCalls, bool isComplete) = await NamesOfAsync(called, catalog, session).ConfigureAwait(false);
        string[] changed = [.. _lastEffects?.Names ?? [], .. byCalls];
        TrackReportedChanges();
        string[] names = [.. Initial.Keys.Union(catalog.Names).Union(changed).Union(further ?? [])];
        Values actual = await RecordAsync(names, changed, IsLocal, session).ConfigureAwait(false);
        if (!isComplete && _last is { IsBorrowed: false } && _last != _managed && !actual.Any(IsCustomValue))
        {
            _withUnknown = _last;
        }

        if (catalog.HasDeferrableTriggers && (_worker is not null || _borrowed is not null))
        {
            await Deferred.NoteAsync(_last, actual, session).ConfigureAwait(false);
        }

        _marks.Start();
        (_worker, _hasOtherWorker) = (null, false);
        (_last, _lastEffects, _applied) = (null, null, actual); // after a failure, no connection owns the values
        return actual;

        bool IsLocal(string name) =>
            _lastEffects?.Locals.Contains(name) == true || called?.Locals.Contains(name) == true
            || (called?.Names.Contains(name) == false && byCalls.Contains(name)
                && called.Locals.Concat(_lastEffects!.Locals).Contains(SettingEffects.Computed))
            || (!changed.Contains(name) && _last!.Own.Locals.ContainsKey(name)); // a savepoint has brought it back

        // The computed name may also be one that the schema reads.
        bool IsCustomValue(KeyValuePair<string, object?> one) => one.Value is not (null or "")
            && one.Key.Contains('.', StringComparison.Ordinal) && !changed.Contains(one.Key);
    }

    /// <summary>The settings that routines may change, and whether all computed names were found.</summary>
    private async Task<(string[] Names, bool IsComplete)> NamesOfAsync(
        SettingEffects? routines, SettingsCatalog catalog, SettingsSession session)
    {
        string[]? computed = routines?.Calls.GetValueOrDefault(SettingEffects.Computed) is { } words
            ? await sql.FindComputedAsync(session, catalog, words).ConfigureAwait(false)
            : [];
        IEnumerable<string> named = routines?.Names.Where(name => sql.IsSetting(catalog, name)) ?? [];
        return ([.. named, .. computed ?? []], computed is not null);
    }

    private async Task RestoreAsync(
        ConnectionSettings next, Values actual, Func<string, bool> isMadeNext, SettingsSession session)
    {
        if (next.IsBorrowed)
        {
            await RestoreBorrowedAsync(_borrowed!, actual, session).ConfigureAwait(false);
            return;
        }

        if (_withUnknown is not null && next != _withUnknown)
        {
            throw new InvalidOperationException(
                $"Another connection to {branch.Database} has changed a setting with a computed name, in the session "
                + "that both share. Ccr cannot tell which, so nothing was executed. Pass the name as a literal or a "
                + "parameter, or set it for all connections with the one from OpenAsync.");
        }

        Values wanted = actual.Keys.ToDictionary(name => name, name =>
            next.TryGet(name, out object? value) || _managed.TryGet(name, out value)
            || next.Found.TryGetValue(name, out value)
                ? value
                : Initial[name]);
        _inherited?.Apply(next, wanted, isMadeNext, HasProgramsDefault);
        _borrowed?.ThrowIfOverwritten(Differences(wanted, actual), branch.Database);
        await WriteAsync(wanted, actual, session).ConfigureAwait(false);
    }

    private static string[] Differences(Values wanted, Values actual) =>
        [.. actual.Keys.Where(name => !Equals(wanted[name], actual[name]))];

    private async Task WriteAsync(Values wanted, Values actual, SettingsSession session)
    {
        if (Differences(wanted, actual) is not [_, ..] different)
        {
            return;
        }

        await sql.WriteAsync(session, different, wanted).ConfigureAwait(false);
        string[] reset = Array.FindAll(different, name => wanted[name] is null);
        _applied = reset is [] ? wanted : await ReadAsync(session, [.. wanted.Keys]).ConfigureAwait(false);
        foreach (string name in reset)
        {
            Initial[name] ??= _applied[name];
        }
    }

    private bool HasProgramsDefault(string name) => _managed.Has(name)
        || (DriverInternals.HasInitializer(branch.Where.Source)
            && Initial[name] is not (null or "" or "none" or "\"$user\", public"));

    private async Task<Values> ReadAsync(SettingsSession session, string[] names) =>
        names is [] ? [] : names.Zip(await sql.ReadAsync(session, names).ConfigureAwait(false)).ToDictionary();

    /// <summary>Reads the session, and stores each value with the connection that has set it.</summary>
    private async Task<Values> RecordAsync(
        string[] names, string[] changed, Func<string, bool> isLocal, SettingsSession session)
    {
        BorrowedSettings? borrowed = _borrowed is { MayHaveChanged: true } ? _borrowed : null;
        borrowed?.MayHaveChanged = borrowed.IsInUse;
        Values actual = await ReadAsync(session, names).ConfigureAwait(false);
        string[] unseen = [.. names.Except(Initial.Keys).Except(changed)];
        object?[] nonDefault = _borrowed is not null && unseen is [_, ..]
            ? await sql.FindChangedAsync(session, unseen).ConfigureAwait(false)
            : [];
        string? byBorrowed = null;
        foreach ((string name, object? value) in actual)
        {
            bool differs =
                _applied is not null && _applied.TryGetValue(name, out object? before) && !Equals(before, value);
            if (!changed.Contains(name) && ((borrowed is not null && differs) || nonDefault.Contains(name)))
            {
                Initial.TryAdd(byBorrowed = name, null);
                Change(_borrowed!.Settings, _borrowed.Settings.Own.With(name, value ?? DBNull.Value));
                Inherited.Add(_borrowed.Settings, name, value, isLocal: false);
            }
            else
            {
                // A routine need not have set what it names, and another connection's value must not become a default.
                bool isNamed = _last == _managed && _applied?.ContainsKey(name) == true
                    ? _lastEffects?.Names.Contains(name) == true
                    : changed.Contains(name);
                Record(name, value, differs || isNamed, isLocal);
            }
        }

        if (borrowed is not null)
        {
            ThrowIfShared(borrowed, byBorrowed);
        }

        _borrowed?.ForgetDisposed();
        return actual;
    }

    private void Record(string name, object? value, bool isChanged, Func<string, bool> isLocal)
    {
        bool isNew = Initial.TryAdd(name, HasOtherDefaults && !isChanged ? value : null);
        if (_last is null || !isChanged)
        {
            if (isNew && _last is not null)
            {
                _last.Found[name] = value;
            }

            return;
        }

        bool endsWithOwn = isLocal(name) && _marks.HasOneOf(_last, mustHaveStarted: true);
        object own = value ?? DBNull.Value;
        Change(_last, endsWithOwn ? _last.Own.WithLocal(name, own) : _last.Own.With(name, own));
        if (_last == _managed)
        {
            SetByConnections.Remove(name);
            _borrowed?.Inherited.Remove(name);
        }
        else
        {
            SetByConnections.Add(name);
        }

        if (!endsWithOwn && _last == _managed)
        {
            _inherited?.Remove(name);
        }
        else if (!endsWithOwn)
        {
            Inherited.Add(_last, name, value, isLocal(name));
        }
    }

    /// <summary>Changes a connection's record. Call it before the change of the inherited values.</summary>
    private void Change(ConnectionSettings connection, OwnSettings<object> changed)
    {
        var before = (connection.Own, Inherited.All);
        _marks.OnRollBack(() => (connection.Own, Inherited.All) = before);
        connection.Own = changed;
    }
}
