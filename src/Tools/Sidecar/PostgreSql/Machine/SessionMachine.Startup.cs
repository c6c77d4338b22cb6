using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>The start of a connection, and the parameters that the server reports to it.</content>
internal sealed partial class SessionMachine
{
    /// <summary>The reported parameters, as they are in this connection's turns.</summary>
    private readonly Dictionary<string, string> _parameters;

    /// <summary>What the program still knows of those that have changed since the last ReadyForQuery.</summary>
    private readonly Dictionary<string, string?> _told = [];

    private bool _isGreeted, _hasOtherName;

    private bool HasStandardStrings => _parameters.GetValueOrDefault("standard_conforming_strings") != "off";

    private string? ClientEncoding => _parameters.GetValueOrDefault(SettingSql.ClientEncoding);

    /// <summary>Ccr finds the sessions of a replica by this name, so the program cannot change it.</summary>
    private string SessionName => _session.Parameters.GetValueOrDefault(SettingSql.ApplicationName, "");

    /// <summary>In these encodings a character can end with the byte of a backslash, which misleads the scan.</summary>
    private SqlStatement? RejectionOfEncoding =>
        !IsHome && ClientEncoding is "SJIS" or "SHIFT_JIS_2004" or "BIG5" or "GBK" or "UHC" or "GB18030" or "JOHAB"
            ? SqlStatement.Reject(
                SqlStatement.NotSupported, $"A transaction cannot have the client encoding {ClientEncoding}. Use UTF8.")
            : null;

    /// <summary>PostgreSQL ignores case and punctuation in the name of an encoding.</summary>
    private static string EncodingOf(string name) =>
        new([.. name.Where(char.IsAsciiLetterOrDigit).Select(char.ToUpperInvariant)]);

    /// <summary>Only startup parameters that are not in force need a turn.</summary>
    private void Start()
    {
        foreach ((string given, string value) in _start.Settings)
        {
            string name = PostgreSqlSyntax.Canonical(given);
            name = name is "transaction_isolation" or "transaction_read_only" ? $"default_{name}" : name;
            if (SettingSql.Follows(name) && _parameters.GetValueOrDefault(name)
                != (name == SettingSql.ClientEncoding ? EncodingOf(value) : value))
            {
                _settings = _startup = _startup.With(name, value);
            }
        }

        WantsTurn = !_startup.Values.IsEmpty;
        if (!WantsTurn)
        {
            Greet(hasFailed: false);
        }
    }

    /// <summary>The server reports only changes, and the session may have had these values before.</summary>
    private IEnumerable<Step> ApplyStartup()
    {
        string[] shown =
        [
            .. _parameters.Keys.Where(name => _startup.Values.ContainsKey(PostgreSqlSyntax.Canonical(name))
                || (HasRole(_startup) && name == "is_superuser")),
        ];
        yield return Ask(Sender.Sidecar, [.. Adopt(), .. shown.Select(SettingSql.Show)]);
        foreach ((string name, string? value) in shown.Zip(_rows.TakeLast(shown.Length)))
        {
            _parameters[name] = value ?? "";
        }
    }

    private void Greet(bool hasFailed)
    {
        if (hasFailed)
        {
            Stop(Error!.Code, $"A startup parameter was not set: {Error.Message}");
        }
        else if (RejectionOfEncoding is { } rejected)
        {
            Refuse(rejected.Code, rejected.Text);
        }

        if (IsClosed)
        {
            return;
        }

        if (!IsHome)
        {
            _parameters[SettingSql.ApplicationName] = _start.Settings.GetValueOrDefault(SettingSql.ApplicationName, "");
        }

        ToProgram.Add(Backend.Authentication, "\0\0\0\0");
        foreach ((string name, string value) in _parameters)
        {
            ToProgram.Add(Backend.ParameterStatus, $"{name}\0{value}\0");
        }

        ToProgram.AddNumbers(Backend.BackendKeyData, (int)(_start.CancelKey >> 32), (int)_start.CancelKey);
        AddReady();
        (_phase, _isGreeted) = (Phase.Open, true);
    }

    private void ReceiveParameter(ReadOnlySpan<byte> body, Sender sender)
    {
        if (!MessageBuffer.TryReadText(ref body, out string name)
            || !MessageBuffer.TryReadText(ref body, out string value))
        {
            return;
        }

        bool isName = name == SettingSql.ApplicationName && !IsHome;
        _hasOtherName = isName ? value != SessionName : _hasOtherName;
        if ((sender == Sender.Sidecar && !IsHome) || (isName && !_hasOtherName))
        {
            return;
        }

        _told.TryAdd(name, _parameters.GetValueOrDefault(name));
        _parameters[name] = value;

        // A function may have changed it.
        if (IsHome)
        {
            _home!.Changed.UnionWith(Reported.Intersect([PostgreSqlSyntax.Canonical(name)]));
        }
        else if (name == "default_transaction_read_only" && SettingReader.IsOn(value))
        {
            Refuse(SqlStatement.NotSupported, ReadOnlySession.Text);
        }
        else if (RejectionOfEncoding is { } rejected)
        {
            Refuse(rejected.Code, rejected.Text);
        }
    }

    /// <summary>The program does not see a value that the sidecar has replaced at once, as after RESET.</summary>
    private void ReportParameters()
    {
        foreach ((string name, string? told) in _told)
        {
            if (_parameters[name] != told)
            {
                ToProgram.Add(Backend.ParameterStatus, $"{name}\0{_parameters[name]}\0");
            }
        }

        _told.Clear();
    }

    /// <summary>Returns true if it has sent a statement. After an error the name waits for the rollback.</summary>
    private bool RestoreName()
    {
        if (!_hasOtherName || HasFailed)
        {
            return false;
        }

        _hasOtherName = false;
        Ask(Sender.Sidecar, [$"SET {SettingSql.ApplicationName} = {SettingSql.Literal(SessionName)}"]);
        return true;
    }
}
