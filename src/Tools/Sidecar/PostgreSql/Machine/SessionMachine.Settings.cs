using System.Globalization;
using System.Text;

namespace Ccr.Sidecar;

/// <content>The startup, the session's parameters, and the leftovers of earlier connections.</content>
internal sealed partial class SessionMachine
{
    private const string ApplicationName = "application_name", ClientEncoding = "client_encoding";

    /// <summary>Ccr finds the sessions of a replica by this name, so the program cannot change it.</summary>
    private readonly string _sessionName;

    /// <summary>The parameters whose values the startup query returns next.</summary>
    private readonly Queue<string> _shown = [];

    private bool _hasClosedLeftovers, _hasOtherName;

    /// <summary>Writes bytes as a literal that means the same in every client encoding.</summary>
    private static string Literal(string bytes)
    {
        StringBuilder literal = new("E'");
        foreach (char one in bytes)
        {
            _ = one is >= ' ' and <= '~' and not ('\'' or '\\')
                ? literal.Append(one)
                : literal.Append(CultureInfo.InvariantCulture, $"\\x{(int)one:X2}");
        }

        return literal.Append('\'').ToString();
    }

    /// <summary>PostgreSQL ignores case and punctuation in the name of an encoding.</summary>
    private static string EncodingOf(string name) =>
        new([.. name.Where(char.IsAsciiLetterOrDigit).Select(char.ToUpperInvariant)]);

    /// <summary>Applies the startup parameters. They end with the branch, so that no later one gets them.</summary>
    private void Start()
    {
        StringBuilder query = new();
        foreach (string name in Leftovers.Parameters)
        {
            _shown.Enqueue(name);
            query.Append(CultureInfo.InvariantCulture, $"SELECT pg_catalog.current_setting({Literal(name)});");
        }

        foreach ((string name, string value) in _start.Settings)
        {
            SqlStatement meaning = SqlStatement.OfSetting(name, value, _start.Level);
            if (meaning.Kind == SqlKind.Rejected)
            {
                RefuseStart(meaning.Text);
                return;
            }

            if (meaning.IsForServer && !IsInForce(name, value))
            {
                query.Append(
                    CultureInfo.InvariantCulture,
                    $"SELECT pg_catalog.set_config({Literal(name)}, {Literal(value)}, true);");
            }
        }

        if (query.Length == 0)
        {
            Greet();
        }
        else
        {
            Send(new('Q', Sender.Startup), query.Append('\0').ToString());
        }
    }

    private bool IsInForce(string name, string value) =>
        name.Equals(ApplicationName, StringComparison.OrdinalIgnoreCase)
        || (_shown.Count == 0 && _start.Parameters.TryGetValue(name, out string? now)
            && now == (name == ClientEncoding ? EncodingOf(value) : value));

    private void RefuseStart(string why)
    {
        Refuse("0A000", why);
        Finish("0A000", why);
        Advance();
    }

    private void Greet()
    {
        if (EncodingProblem() is { } problem)
        {
            RefuseStart(problem);
            return;
        }

        ToProgram.Add('R', "\0\0\0\0");
        foreach ((string name, string value) in _start.Parameters)
        {
            string shown = name == ApplicationName ? _start.Settings.GetValueOrDefault(name, "") : value;
            ToProgram.Add('S', $"{name}\0{shown}\0");
        }

        ToProgram.AddNumbers('K', (int)(_start.CancelKey >> 32), (int)_start.CancelKey);
        AddReady();
        _phase = IsClosed ? _phase : Phase.Open;
    }

    /// <summary>In these encodings a character can end with the byte of a backslash, which misleads the scan.</summary>
    private string? EncodingProblem() => _start.Parameters.GetValueOrDefault(ClientEncoding)
        is "SJIS" or "SHIFT_JIS_2004" or "BIG5" or "GBK" or "UHC" or "GB18030" or "JOHAB"
        ? $"The sidecar does not support the client encoding {_start.Parameters[ClientEncoding]}. Use UTF8."
        : null;

    private void ReceiveShown(ReadOnlySpan<byte> row)
    {
        const int ValueStart = sizeof(short) + sizeof(int);
        if (_shown.TryDequeue(out string? name) && row.Length >= ValueStart)
        {
            string value = Encoding.Latin1.GetString(row[ValueStart..]);
            if (_start.Parameters.GetValueOrDefault(name) == value)
            {
                Leftovers = Leftovers with { Parameters = Leftovers.Parameters.Remove(name) };
            }

            _start.Parameters[name] = value;
            _hasOtherName |= name == ApplicationName && value != _sessionName;
        }
    }

    private bool ReceiveParameter(ReadOnlySpan<byte> body, Request request)
    {
        if (MessageBuffer.TryReadText(ref body, out string name)
            && MessageBuffer.TryReadText(ref body, out string value))
        {
            _start.Parameters[name] = value;
            _hasOtherName = name == ApplicationName ? value != _sessionName : _hasOtherName;
            Leftovers = Leftovers with
            {
                Parameters = name == ApplicationName && !_hasOtherName
                    ? Leftovers.Parameters.Remove(name)
                    : Leftovers.Parameters.Add(name),
            };
        }

        if (request.Sender != Sender.Startup && EncodingProblem() is { } problem)
        {
            Refuse("0A000", problem);
        }

        return request.Sender is not (Sender.Sidecar or Sender.Startup);
    }

    /// <summary>Returns true if it has sent a query. In a failed transaction the name waits for the rollback.</summary>
    private bool RestoreName()
    {
        if (!_hasOtherName || HasFailed)
        {
            return false;
        }

        _hasOtherName = false;
        Send(new('Q', Sender.Sidecar), $"SET {ApplicationName} = {Literal(_sessionName)}\0");
        return true;
    }

    /// <summary>The Close messages go ahead of the connection's first message, so they cost no round trip.</summary>
    private void CloseLeftovers()
    {
        if (!_hasClosedLeftovers)
        {
            _hasClosedLeftovers = true;
            foreach (string name in _start.Leftovers.Names)
            {
                Send(new('C', Sender.Sidecar, name), name + "\0");
            }
        }
    }

    /// <summary>The server has created or closed a statement or a portal.</summary>
    private void NoteName(Request answered)
    {
        if (answered.Name is { } name)
        {
            Leftovers = Leftovers with
            {
                Names = answered.Type == 'C' ? Leftovers.Names.Remove(name) : Leftovers.Names.Add(name),
            };
        }
    }
}
