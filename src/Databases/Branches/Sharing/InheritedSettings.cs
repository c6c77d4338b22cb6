namespace Ccr.Resources.Xa;

/// <summary>
/// The settings that a connection inherits from the other connections of its branch. SET LOCAL holds for the whole
/// transaction, so it reaches the connections that have no value of their own. A plain SET stays with its connection.
/// The program may expect either behavior, so a connection that depends on this rule causes a warning.
/// </summary>
internal sealed class InheritedSettings(XaBranch branch)
{
    private readonly Dictionary<string, Dictionary<ConnectionSettings, Made>> _made = [];

    /// <summary>
    /// The settings that only other connections have made, and whether the current connection inherits each.
    /// </summary>
    private readonly Dictionary<string, bool> _ofOthers = [];
    private bool _isReported;

    /// <summary>True if the current connection has only inherited this value.</summary>
    public bool Has(string name) => _ofOthers.GetValueOrDefault(name);

    public void Add(ConnectionSettings by, string name, object? value, bool isLocal)
    {
        _made.TryAdd(name, []);
        _made[name][by] = new Made(value, isLocal);
    }

    /// <summary>Forgets a setting, because it has a new default for all connections.</summary>
    public void Remove(string name) => _made.Remove(name);

    /// <summary>True if another connection has changed the setting.</summary>
    public bool IsMadeByOther(ConnectionSettings own, string name) =>
        _made.GetValueOrDefault(name)?.Keys.Any(one => one != own) == true;

    /// <summary>Applies the inherited values when the session passes to another connection.</summary>
    /// <param name="next">The connection that gets the session.</param>
    /// <param name="wanted">The values for that connection. The inherited values are written into it.</param>
    /// <param name="isUnset">True for a setting that neither the connection nor its current statement sets.</param>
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

    /// <summary>
    /// Warns if the current connection's statement depends on the inheritance rule. A statement that makes a setting
    /// postpones the warning, because the connection may make the other settings next.
    /// </summary>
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
