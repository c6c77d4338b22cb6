using System.Collections.Immutable;

namespace Ccr.Resources.Xa;

/// <summary>
/// The settings that a connection inherits from the other connections of its branch. SET LOCAL outside BeginTransaction
/// holds for the whole transaction, so it reaches the connections that have no value of their own. A plain SET stays
/// with its connection. The program may expect either behavior, so a connection that depends on this causes a warning.
/// </summary>
internal sealed class InheritedSettings(XaBranch branch)
{
    /// <summary>
    /// The settings that only other connections have made, and whether the current connection inherits each.
    /// </summary>
    private readonly Dictionary<string, bool> _ofOthers = [];
    private bool _isReported;

    /// <summary>Each connection's last value of each setting, the latest last.</summary>
    public ImmutableList<Made> All { get; set; } = [];

    public void Add(ConnectionSettings by, string name, object? value, bool isLocal) =>
        All = All.RemoveAll(one => one.By == by && one.Name == name).Add(new(name, by, value, isLocal));

    /// <summary>Forgets a setting, because it has a new default for all connections.</summary>
    public void Remove(string name) => All = All.RemoveAll(one => one.Name == name);

    /// <summary>True if another connection has changed the setting.</summary>
    public bool IsMadeByOther(ConnectionSettings own, string name) =>
        All.Exists(one => one.Name == name && one.By != own);

    /// <summary>Applies the inherited values when the session passes to another connection.</summary>
    /// <param name="next">The connection that gets the session.</param>
    /// <param name="wanted">The values for that connection. The inherited values are written into it.</param>
    /// <param name="isMadeNext">True for a setting that the connection's current statement sets.</param>
    /// <param name="hasDefault">True for a setting that the program has given a value for all connections.</param>
    public void Apply(
        ConnectionSettings next, Dictionary<string, object?> wanted, Func<string, bool> isMadeNext,
        Func<string, bool> hasDefault)
    {
        _ofOthers.Clear();
        _isReported = false;
        foreach (IGrouping<string, Made> made in All.Where(one => !next.Has(one.Name)).GroupBy(one => one.Name))
        {
            string name = made.Key;
            if (made.LastOrDefault(one => one.By.Identity == next.Identity) is { IsLocal: true } earlier)
            {
                wanted[name] = earlier.Value;
                continue;
            }

            Made[] present = [.. made.Where(one => !one.By.HasEnded).DistinctBy(one => (one.Value, one.IsLocal))];
            Made[] others = present is [] ? [made.LastOrDefault(one => one.IsLocal) ?? made.Last()] : present;
            if (!isMadeNext(name) && others.Any(one => !IsSame(one.Value, wanted[name])))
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
    public static bool IsSame(object? one, object? other) => Equals(one ?? "", other ?? "");

    internal sealed record Made(string Name, ConnectionSettings By, object? Value, bool IsLocal);
}
