using System.Collections.Immutable;
using System.Text;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// The settings that follow the connection. The SQL shows their names, and the server is asked for their values.
/// </content>
internal sealed partial class SessionMachine
{
    /// <summary>Stands in <see cref="DriverSettings.Locals"/> for a setting whose name was computed.</summary>
    private const string AnySetting = "";

    private DriverSettings _startup = new([], []), _settings = new([], []);

    /// <summary>A new user of the session also changes its role.</summary>
    private static string[] WithRole(string name) => name == SettingSql.User ? [name, SettingSql.Role] : [name];

    private IEnumerable<string> ApplySettings()
    {
        _session.HasRole |= _settings.HasRole;
        return Restore(_settings.Values.Where(one => _session.Parameters.GetValueOrDefault(one.Key) != one.Value)
            .Select(static one => one.Key));
    }

    private IEnumerable<string> Restore(IEnumerable<string> names) => SettingSql.InOrder(names).Select(name =>
        SettingSql.Set(name, _settings.Values.GetValueOrDefault(name) ?? _session.Defaults.GetValueOrDefault(name)));

    /// <summary>A local role may lack the right to undo the others.</summary>
    private IEnumerable<string> UndoLocalSettings() =>
        _settings.Locals.Contains(AnySetting) ? [.. SettingSql.Reset(_session.Defaults), .. ApplySettings()]
        : _settings.Locals.Contains(SettingSql.Role)
            ? [SettingSql.Set(SettingSql.Role, "none"), .. Restore(_settings.Locals)]
        : Restore(_settings.Locals);

    private SqlStatement? RejectionOf(SqlEffects effects) =>
        effects.Changes.Any(static one => one.IsLocal is null || one is { IsLocal: false, Name: null })
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "The sidecar cannot follow this set_config. Give its first and its third argument as constants or "
                + "parameters.")
        : effects.Locks > 0 && (effects.Unlocks > 0 || effects.UnlocksAll)
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "This statement would release an advisory lock before the real commit. Use pg_advisory_xact_lock, or "
                + "unlock in a statement of its own.")
        : effects.Unlocks > _locks && _home is { Locks: > 0 }
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "This connection has taken its advisory lock before it joined. Unlock after the transaction.")
        : effects.Locks > 0 && _session.HasPooler
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "An advisory lock of the session does not work behind a pooler. Use pg_advisory_xact_lock.")
        : null;

    /// <summary>Follows a statement that has succeeded.</summary>
    private IEnumerable<Step> NoteSettings(SqlStatement statement, SqlEffects effects)
    {
        if (statement.Kind == SqlKind.ResetAll)
        {
            string[] names =
            [
                .. _settings.Values.Keys.Union(_settings.Locals).Union(_session.Defaults.Keys)
                    .Except([SettingSql.Role, SettingSql.User, AnySetting]),
            ];
            yield return new(NoteReset(names, isLocal: false));
        }

        foreach (SettingChange change in effects.Changes.Where(one => one.Name is null || SettingSql.Follows(one.Name)))
        {
            string[] names = WithRole(change.Name ?? AnySetting);
            if (change is { IsReset: true, Name: not null })
            {
                yield return new(NoteReset(names, change.IsLocal == true));
            }
            else if (change.IsLocal == true)
            {
                _settings = _settings with { Locals = _settings.Locals.Union(names) };
            }
            else
            {
                foreach (string name in names)
                {
                    yield return new(ReadBack(name, exists: statement.Kind == SqlKind.Set));
                }
            }
        }
    }

    /// <summary>The server has returned to the sidecar's values, not to the connection's startup values.</summary>
    private IEnumerable<Step> NoteReset(string[] names, bool isLocal)
    {
        yield return Ask(SettingSql.InOrder(names).SelectMany(name =>
            (_startup.Values.GetValueOrDefault(name) ?? _session.Defaults.GetValueOrDefault(name)) is { } value
                ? [SettingSql.Set(name, value)]
                : (string[])[]));
        foreach (string name in names)
        {
            _settings = isLocal
                ? _settings with { Locals = _settings.Locals.Add(name) }
                : _settings.With(name, _startup.Values.GetValueOrDefault(name));
        }
    }

    /// <param name="name">A setting that the statement has changed for the session.</param>
    /// <param name="exists">False after set_config, which may not have been called, and has taken a snapshot.</param>
    private IEnumerable<Step> ReadBack(string name, bool exists)
    {
        string? value = null;
        if (exists)
        {
            yield return Ask(SettingSql.Show(name));
            value = _rows.FirstOrDefault();
        }

        if (value is null || !Ascii.IsValid(value))
        {
            yield return Ask(SettingSql.SelectAsHex(name));
            value = _rows is [{ } hex] ? Encoding.Latin1.GetString(Convert.FromHexString(hex)) : null;
        }

        _settings = _settings.With(name, value);
        _session.HasRole |= _settings.HasRole;
        yield return RejectionOfDefaults() is { } rejected
            ? Reject(rejected.Code, rejected.Text)
            : new(RaiseLevel(DefaultLevel));
    }

    /// <param name="Values">The values that outlast the connection's own transaction, by names in lower case.</param>
    /// <param name="Locals">The settings that have another value until that transaction ends.</param>
    private sealed record DriverSettings(ImmutableDictionary<string, string> Values, ImmutableHashSet<string> Locals)
    {
        public bool HasRole => Values.ContainsKey(SettingSql.Role) || Values.ContainsKey(SettingSql.User);

        public DriverSettings With(string name, string? value) =>
            new(value is null ? Values.Remove(name) : Values.SetItem(name, value), Locals.Remove(name));
    }
}
