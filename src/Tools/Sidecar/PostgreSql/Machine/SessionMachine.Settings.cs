using System.Text;
using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// The settings that follow the connection. The SQL shows their names, and the server is asked for their values.
/// </content>
internal sealed partial class SessionMachine
{
    /// <summary>Stands for a local setting whose name was computed.</summary>
    private const string AnySetting = "";

    /// <summary>Stands for a local value. Only the session has it, because no other connection gets a turn.</summary>
    private const string InSession = "";

    /// <summary>The names are in lower case.</summary>
    private OwnSettings<string> _startup = OwnSettings<string>.None, _settings = OwnSettings<string>.None;

    public OwnSettings<string> Settings => _settings;

    private static bool HasRole(OwnSettings<string> settings) =>
        settings.Values.ContainsKey(SettingSql.Role) || settings.Values.ContainsKey(SettingSql.User);

    /// <summary>A new user of the session also changes its role.</summary>
    private static string[] WithRole(string name) => name == SettingSql.User ? [name, SettingSql.Role] : [name];

    private IEnumerable<string> ApplySettings()
    {
        _session.HasRole |= HasRole(_settings);
        return Restore(_settings.Values.Where(one => _session.Parameters.GetValueOrDefault(one.Key) != one.Value)
            .Select(static one => one.Key));
    }

    private IEnumerable<string> Restore(IEnumerable<string> names) => SettingSql.InOrder(names).Select(name =>
        SettingSql.Set(name, _settings.Values.GetValueOrDefault(name) ?? _session.Defaults.GetValueOrDefault(name)));

    /// <summary>A local role may lack the right to undo the others.</summary>
    private IEnumerable<string> UndoLocalSettings() =>
        _settings.Locals.ContainsKey(AnySetting) ? [.. SettingSql.Reset(_session.Defaults), .. ApplySettings()]
        : _settings.Locals.ContainsKey(SettingSql.Role)
            ? [SettingSql.Set(SettingSql.Role, "none"), .. Restore(_settings.Locals.Keys)]
        : Restore(_settings.Locals.Keys);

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
                .. _settings.Values.Keys.Union(_settings.Locals.Keys).Union(_session.Defaults.Keys)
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
                _settings = names.Aggregate(_settings, static (all, name) => all.WithLocal(name, InSession));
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
                ? _settings.WithLocal(name, InSession)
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
        _session.HasRole |= HasRole(_settings);
        yield return RejectionOfDefaults() is { } rejected
            ? Reject(rejected.Code, rejected.Text)
            : new(RaiseLevel(DefaultLevel));
    }
}
