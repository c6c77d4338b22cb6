namespace Ccr.Resources.Xa;

/// <summary>
/// What a connection gets of the settings that other connections of its branch have made. SET LOCAL holds for the
/// whole transaction, so it reaches those that have no value of their own. A plain SET stays with its connection. The
/// program may expect either, so a connection that depends on this rule causes a warning.
/// </summary>
internal sealed class InheritedSettings(XaBranch branch)
{
    private readonly Dictionary<string, Dictionary<ConnectionSettings, Made>> _made = [];

    /// <summary>The settings that only others have made, and whether the current connection has them.</summary>
    private readonly Dictionary<string, bool> _ofOthers = [];
    private bool _isReported;

    /// <summary>True if the current connection has only inherited this value.</summary>
    public bool Has(string name) => _ofOthers.GetValueOrDefault(name);

    public void Add(ConnectionSettings by, string name, object? value, bool isLocal)
    {
        _made.TryAdd(name, []);
        _made[name][by] = new Made(value, isLocal);
    }

    /// <summary>The setting has a new default for all connections.</summary>
    public void Remove(string name) => _made.Remove(name);

    /// <summary>True if another connection has changed the setting.</summary>
    public bool IsMadeByOther(ConnectionSettings own, string name) =>
        _made.GetValueOrDefault(name)?.Keys.Any(one => one != own) == true;

    /// <summary>The session passes to another connection.</summary>
    /// <param name="next">That connection.</param>
    /// <param name="wanted">Its values. Those that it inherits are replaced.</param>
    /// <param name="isUnset">True for a setting that it has not made, and that its statement does not make.</param>
    /// <param name="hasDefault">True for a setting that the program has given a value for all connections.</param>
    public void Apply(
        ConnectionSettings next, Dictionary<string, object?> wanted, Func<string, bool> isUnset,
        Func<string, bool> hasDefault)
    {
        _ofOthers.Clear();
        _isReported = false;
        foreach ((string name, Dictionary<ConnectionSettings, Made> made) in _made)
        {
            Made[] open = [.. made.Where(one => one.Key.IsOpen).Select(one => one.Value).Distinct()];
            Made[] others = open is [] ? [.. made.Values.Distinct()] : open;

            // As with the driver, a connection that reuses the session of a closed one begins with its values.
            bool isPassedOn = made.Keys.Any(one => one.Session == next.Session)
                || made.Any(one => one.Key.Session is null && IsSame(one.Value.Value, wanted[name]));
            if (next.Session is not null && isUnset(name) && !isPassedOn
                && others.Any(one => !IsSame(one.Value, wanted[name])))
            {
                _ofOthers[name] = others is [{ IsLocal: true }] && !hasDefault(name);
                wanted[name] = _ofOthers[name] ? others[0].Value : wanted[name];
            }
        }
    }

    /// <summary>The current connection executes a statement. After one setting it may make the rest.</summary>
    public void Executes(SettingEffects? effects, bool makesSettings)
    {
        if (_isReported || _ofOthers.Count == 0)
        {
            return;
        }

        foreach (string name in effects?.Names ?? [])
        {
            _ofOthers.Remove(name);
        }

        _isReported = !makesSettings;
        foreach ((string name, bool isInherited) in _isReported ? _ofOthers : [])
        {
            branch.Lines?.WarnOnce(
                $"A connection to {branch.Database} runs {(isInherited ? "with" : "without")} the value of {name} that "
                + "another connection of its transaction has set. A connection without a value of its own gets one "
                + "that was set with SET LOCAL, unless the others disagree. Set it on each connection, or for all on "
                + "the connection from OpenAsync. This is logged once.");
        }
    }

    /// <summary>A custom setting that was never made reads as null, and one that was reset as empty.</summary>
    private static bool IsSame(object? one, object? other) => Equals(one ?? "", other ?? "");

    private readonly record struct Made(object? Value, bool IsLocal);
}
