using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Ccr.Resources.Xa;

/// <content>Reads the settings of the last connection, and restores those of the next.</content>
internal sealed partial class SharedSettings
{
    /// <summary>
    /// The session that has a setting whose name Ccr could not find. While it is set, no other session can be restored.
    /// </summary>
    private Values? _withUnknown;

    /// <param name="next">The connection that gets the session.</param>
    /// <param name="effects">The effects of that connection's statement.</param>
    /// <param name="isCertain">
    /// False if the only reason for the switch is the call of a routine that may change settings.
    /// </param>
    /// <param name="session">The branch's session.</param>
    private async ValueTask<bool> SwitchAsync(
        ConnectionSettings next, SettingEffects? effects, bool isCertain, SettingsSession session)
    {
        SettingsCatalog catalog = await sql.CatalogAsync(branch.Where, session).ConfigureAwait(false);
        SettingEffects? called = catalog.Follow(_lastEffects?.Calls ?? []);
        SettingEffects? setters = catalog.Follow(effects?.Calls ?? []), calling = HasOwnDefaults ? setters : null;
        if (!isCertain && calling is null && (called is null || next == _last))
        {
            _lastEffects = next == _last ? _lastEffects : null;
            Executes(next, effects, callsSetter: setters is not null);
            return false;
        }

        (string[] byCalls, bool isComplete) = await NamesOfAsync(called, catalog, session).ConfigureAwait(false);
        (string[] byNextCalls, _) = await NamesOfAsync(calling, catalog, session).ConfigureAwait(false);
        string[] changed = [.. _lastEffects?.Names ?? [], .. byCalls];
        string[] names =
        [
            .. Initial.Keys.Union(catalog.Names).Union(changed).Union(byNextCalls)
                .Union(effects?.Names ?? []).Union(effects?.Reads ?? []),
        ];
        Values actual = await RecordAsync(names, changed, IsLocal, session).ConfigureAwait(false);
        if (!isComplete && _last?.Session is not null && !actual.Any(IsCustomValue))
        {
            _withUnknown = _current;
        }

        (_last, _lastEffects, _applied) = (null, null, actual); // after a failure, no connection owns the values
        await RestoreAsync(next, actual, IsMadeNext, session).ConfigureAwait(false);
        _current = next.Session ?? _current;
        Executes(next, effects, callsSetter: setters is not null);
        return true;

        bool IsLocal(string name) =>
            _lastEffects?.Locals.Contains(name) == true || called?.Locals.Contains(name) == true
            || (called?.Names.Contains(name) == false && byCalls.Contains(name)
                && called.Locals.Concat(_lastEffects!.Locals).Contains(SettingEffects.Computed));

        bool IsMadeNext(string name) => effects?.Names.Contains(name) == true || setters?.Names.Contains(name) == true;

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
        if (next.Session is not null && _withUnknown is not null && next.Session != _withUnknown)
        {
            throw new InvalidOperationException(
                $"Another connection to {branch.Database} has changed a setting with a computed name, in the session "
                + "that both share. Ccr cannot tell which, so nothing was executed. Pass the name as a literal or a "
                + "parameter, or set it for all connections with the one from OpenAsync.");
        }

        string[] names = [.. actual.Keys];
        Values values = next.Session ?? actual;
        BorrowedSettings? borrowed = next == _borrowed?.Settings ? _borrowed : null;
        borrowed?.Inherit(SetByConnections, actual);
        Values wanted = names.ToDictionary(name => name, name =>
            next.Own.TryGetValue(name, out object? value) || borrowed?.Inherited.TryGetValue(name, out value) == true
            || values.TryGetValue(name, out value)
                ? value
                : Initial[name]);
        _inherited?.Apply(next, wanted, name => !next.Own.ContainsKey(name) && !isMadeNext(name), HasProgramsDefault);
        if (Array.FindAll(names, name => !Equals(wanted[name], actual[name])) is [_, ..] different)
        {
            if (borrowed is null)
            {
                _borrowed?.ThrowIfOverwritten(different, branch.Database);
            }

            await sql.WriteAsync(session, different, wanted).ConfigureAwait(false);
            _applied = different.Any(name => wanted[name] is null)
                ? await ReadAsync(session, names).ConfigureAwait(false)
                : wanted;

            // The last statement may have been meant for the borrowed connection too, so it must not be undone
            // silently.
            borrowed?.ThrowIfOverwritten(
                Array.FindAll(different, name => !next.Own.ContainsKey(name)), branch.Database);
        }
    }

    private bool HasProgramsDefault(string name) => _managed.Own.ContainsKey(name)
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
        object?[] nonDefault = borrowed is not null && unseen is [_, ..]
            ? await sql.FindChangedAsync(session, unseen).ConfigureAwait(false)
            : [];
        string? byBorrowed = null;
        foreach ((string name, object? value) in actual)
        {
            bool differs =
                _applied is not null && _applied.TryGetValue(name, out object? before) && !Equals(before, value);
            if (borrowed is not null && !changed.Contains(name) && (differs || nonDefault.Contains(name)))
            {
                Initial.TryAdd(byBorrowed = name, null);
                borrowed.Settings.Own[name] = value;
                (_inherited ??= new(branch)).Add(borrowed.Settings, name, value, isLocal: false);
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

        _borrowed?.PassOn();
        return actual;
    }

    private void Record(string name, object? value, bool isChanged, Func<string, bool> isLocal)
    {
        bool isNew = Initial.TryAdd(name, HasOtherDefaults && !isChanged ? value : null);
        if (_last is null)
        {
            return;
        }

        if (isChanged)
        {
            _last.Own[name] = value;
            if (_last.Session is not null)
            {
                SetByConnections.Add(name);
                (_inherited ??= new(branch)).Add(_last, name, value, isLocal(name));
            }
        }

        if (_last == _managed && isChanged)
        {
            Initial[name] = value;
            SetByConnections.Remove(name);
            _inherited?.Remove(name);
            _borrowed?.Inherited.Remove(name);
            lock (Idle)
            {
                Sessions.ForEach(other => other.Remove(name));
            }
        }
        else if ((_last.Session is not null || isNew) && (isChanged || _inherited?.Has(name) != true))
        {
            _current?[name] = value;
        }
    }
}
