using System.Data;
using System.Text;
using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The settings that follow the connection. The SQL shows their names, and the server is asked for their values.
/// </summary>
internal sealed class ConnectionSettings(Stay stay, Pipeline pipeline)
{
    /// <summary>Stands for a local setting whose name was computed.</summary>
    public const string AnySetting = "";

    /// <summary>Stands for a local value. Only the session has it, because no other connection gets a turn.</summary>
    private const string InSession = "";

    /// <summary>The names are in lower case.</summary>
    public OwnSettings<string> Current { get; set; } = OwnSettings<string>.None;

    /// <summary>The level that the settings ask for.</summary>
    public IsolationLevel DefaultLevel =>
        SettingReader.LevelOf(Current.Values.GetValueOrDefault("default_transaction_isolation"));

    public bool AreReadOnly => SettingReader.IsOn(Current.Values.GetValueOrDefault("default_transaction_read_only"));

    private OwnSettings<string> Startup => stay.Driver.Startup;

    private IReadOnlyDictionary<string, string> Defaults => stay.Session.Defaults;

    public static bool HasRole(OwnSettings<string> settings) =>
        settings.Values.ContainsKey(SettingSql.Role) || settings.Values.ContainsKey(SettingSql.User);

    public static string? FromHex(string? hex) =>
        hex is null ? null : Encoding.Latin1.GetString(Convert.FromHexString(hex));

    public static SqlStatement? RejectionOf(SqlEffects effects) =>
        effects.Changes.Any(static one => one.IsLocal is null || one is { IsLocal: false, Name: null })
            ? SqlStatement.Reject(
                SqlStatement.NotSupported,
                "The sidecar cannot follow this set_config. Give its first and its third argument as constants or "
                + "parameters.")
            : null;

    /// <summary>The session has a new value for the rest of the connection's life.</summary>
    public void Keep(string name, string? value)
    {
        Current = Current.With(name, value);
        NoteHindrance();
    }

    /// <summary>The session has a new value until the end of the connection's own transaction.</summary>
    public void KeepLocally(string name) => Current = Current.WithLocal(name, InSession);

    /// <summary>The statements that give a clean session these settings.</summary>
    public IEnumerable<string> Apply()
    {
        NoteHindrance();
        return Restore(Current.Values.Where(one => stay.Session.Parameters.GetValueOrDefault(one.Key) != one.Value)
            .Select(static one => one.Key));
    }

    /// <summary>A local role may lack the right to undo the others.</summary>
    public IEnumerable<string> UndoLocals() =>
        Current.Locals.ContainsKey(AnySetting) ? [.. SettingSql.Reset(Defaults), .. Apply()]
        : Current.Locals.ContainsKey(SettingSql.Role)
            ? [SettingSql.Set(SettingSql.Role, "none"), .. Restore(Current.Locals.Keys)]
        : Restore(Current.Locals.Keys);

    /// <summary>Follows a statement that has succeeded.</summary>
    public IEnumerable<Step> Note(SqlStatement statement, SqlEffects effects)
    {
        if (statement.Kind == SqlKind.ResetAll)
        {
            string[] names =
            [
                .. Current.Values.Keys.Union(Current.Locals.Keys).Union(Defaults.Keys)
                    .Except([SettingSql.Role, SettingSql.User, AnySetting]),
            ];
            yield return new(NoteReset(names, isLocal: false));
        }

        foreach (SettingChange change in effects.Changes.Where(one => one.Name is null || SettingSql.Follows(one.Name)))
        {
            string[] names = SettingSql.WithRole(change.Name ?? AnySetting);
            if (change is { IsReset: true, Name: not null })
            {
                yield return new(NoteReset(names, change.IsLocal == true));
            }
            else if (change.IsLocal == true)
            {
                Array.ForEach(names, KeepLocally);
            }
            else
            {
                yield return new(names.SelectMany(name => ReadBack(name, exists: statement.Kind == SqlKind.Set)));
            }
        }
    }

    private void NoteHindrance() => stay.Session.HindersCommit |= HasRole(Current) || AreReadOnly;

    private IEnumerable<string> Restore(IEnumerable<string> names) => SettingSql.InOrder(names).Select(
        name => SettingSql.Set(name, Current.Values.GetValueOrDefault(name) ?? Defaults.GetValueOrDefault(name)));

    /// <summary>The server has returned to the sidecar's values, not to the connection's startup values.</summary>
    private IEnumerable<Step> NoteReset(string[] names, bool isLocal)
    {
        yield return pipeline.Ask(SettingSql.InOrder(names).SelectMany(name =>
            (Startup.Values.GetValueOrDefault(name) ?? Defaults.GetValueOrDefault(name)) is { } value
                ? [SettingSql.Set(name, value)]
                : (string[])[]));
        foreach (string name in names)
        {
            Current = isLocal
                ? Current.WithLocal(name, InSession)
                : Current.With(name, Startup.Values.GetValueOrDefault(name));
        }
    }

    /// <param name="name">A setting that the statement has changed for the session.</param>
    /// <param name="exists">False after set_config, which may not have been called, and has taken a snapshot.</param>
    private IEnumerable<Step> ReadBack(string name, bool exists)
    {
        string? value = null;
        if (exists)
        {
            yield return pipeline.Ask(SettingSql.Show(name));
            value = pipeline.Rows.FirstOrDefault();
        }

        if (value is null || !Ascii.IsValid(value))
        {
            yield return pipeline.Ask(SettingSql.SelectAsHex(name));
            value = FromHex(pipeline.Rows.FirstOrDefault());
        }

        Keep(name, value);
    }
}
