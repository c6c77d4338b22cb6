using System.Text;
using Ccr.Databases.Branches.Sharing;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <content>
/// SET ccr_transaction moves a connection with an ordinary user between its own session and that of a branch. The
/// machine then ends, and the next one takes the connection's statements and settings over.
/// </content>
internal sealed partial class SessionMachine
{
    /// <summary>The reported settings in which the sidecar's sessions may differ from the connection's own.</summary>
    private static readonly string[] Reported =
    [
        SettingSql.ClientEncoding, "datestyle", "intervalstyle", "timezone", "standard_conforming_strings",
        "default_transaction_read_only", "search_path",
    ];

    /// <summary>Null for a connection whose user name is a token.</summary>
    private readonly Home? _home;

    /// <summary>The token that the connection has joined. It is empty in its own session.</summary>
    private readonly string _token = "";

    /// <summary>
    /// True if the statement that has moved the connection was a Query, which ends with ReadyForQuery.
    /// </summary>
    private bool _isMovedByQuery;

    /// <summary>True if the connection's login has asked for the join, so that no statement needs an answer.</summary>
    private bool _isMovedByLogin;

    /// <summary>True between <see cref="Pause"/> and <see cref="Resume"/>.</summary>
    private bool _isPaused;

    /// <summary>Begins in the connection's own session, whose server has just accepted its user.</summary>
    private SessionMachine(SessionStart start, Home home)
    {
        (_start, _session, _home) = (start, start.Session, home);
        _parameters = new(_session.Parameters, StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string value) in start.Settings
            .Select(one => (PostgreSqlSyntax.Canonical(one.Key), one.Value))
            .Concat(Reported.Where(_parameters.ContainsKey).Select(name => (name, _parameters[name]))))
        {
            _settings = _startup = SettingSql.Follows(name) ? _startup.With(name, value) : _startup;
        }

        HasTurn = true;
        Greet(hasFailed: false);
    }

    private SessionMachine(SessionMachine last, Home home, string token)
    {
        (_start, _home, _token, _isMovedByQuery) = (last._start, home, token, last._isMovedByQuery);
        _isMovedByLogin = last._isMovedByLogin;
        (ToProgram, ToServer, _statements) = (last.ToProgram, last.ToServer, last._statements);
        (_parameters, _told, _startup) = (last._parameters, last._told, last._startup);
        _settings = last.IsInOwnTransaction ? last._own.AtBegin : last._settings.Committed();
        (_session, _phase, _isGreeted, HasTurn) = (_start.Session, Phase.Open, true, IsHome);
        if (last.IsHome)
        {
            (home.Settings, home.Removals) = (_settings, _statements.Removals);
            home.Parameters = new(_parameters, StringComparer.OrdinalIgnoreCase);
        }

        if (IsHome)
        {
            Run(ReturnHome(home), hasFailed => AnswerJoin(hasFailed ? "The connection's settings were lost." : null));
            Advance();
        }
    }

    /// <summary>True in the connection's own session. There, transaction control and errors are the server's.</summary>
    public bool IsHome => _home is not null && _token == "";

    /// <summary>The token that the connection joins next, or an empty one. Null until it asks to move.</summary>
    public string? NextToken { get; private set; }

    /// <summary>Why the connection's state cannot follow it into a transaction, or null.</summary>
    public string? WhyNoJoin => _home is { HasUnknownSetting: true }
        ? "This connection has called set_config with a computed name, which the sidecar cannot follow. Give the name "
            + "as a constant or a parameter."
        : null;

    public static SessionMachine AtHome(SessionStart start) => new(start, new Home());

    /// <summary>Asks to join before the connection's first statement.</summary>
    public void JoinAtLogin(string token)
    {
        (NextToken, _isMovedByLogin) = (token, true);
        GiveUp(Attempt.NotOpen);
    }

    /// <summary>
    /// The work has ended while the connection was idle. If the connection has an ordinary user, its next statement
    /// stays in the input, and sets <see cref="WantsTurn"/>. A move and a ROLLBACK are still answered at once.
    /// </summary>
    public void Pause(string why)
    {
        _isPaused = _home is not null;
        Close(unread: default, why);
    }

    /// <param name="refusal">The error for the statements. Null lets them run in the connection's own session.</param>
    public void Resume(string? refusal)
    {
        (_isPaused, WantsTurn) = (false, false);
        if (refusal is null)
        {
            (NextToken, _isMovedByLogin, _isMovedByQuery) = ("", true, false);
        }
        else
        {
            _refusal = (EndedCode, refusal);
        }
    }

    /// <summary>The machine for <see cref="NextToken"/>. After a token, call <see cref="AnswerJoin"/>.</summary>
    public SessionMachine Next() => new(this, _home!, NextToken!);

    /// <param name="refusal">Null if the connection has moved. Otherwise all its statements get this error.</param>
    public void AnswerJoin(string? refusal)
    {
        if (_isMovedByLogin)
        {
            _isMovedByLogin = false;
        }
        else if (refusal is null)
        {
            ToProgram.Add(Backend.CommandComplete, "SET\0");
        }
        else
        {
            ToProgram.AddReport("ERROR", EndedCode, refusal);
            _skips = !_isMovedByQuery;
        }

        if (refusal is not null)
        {
            GiveUp(refusal);
        }

        if (_isMovedByQuery)
        {
            AddReady();
        }
    }

    /// <summary>True for a message that needs no session, because it belongs to a join.</summary>
    private bool IsOfJoin(char type, ReadOnlySpan<byte> body)
    {
        if (_home is null || body.Length > SidecarLimits.ShortMessageBytes
            || !MessageBuffer.TryReadText(ref body, out string first))
        {
            return false;
        }

        string second = type is Frontend.Parse or Frontend.Bind && MessageBuffer.TryReadText(ref body, out string text)
            ? text
            : first;
        SqlStatement? statement = (type, first) switch
        {
            (Frontend.Query or Frontend.Parse, _)
                when IsDetached || second.Contains(SettingSql.Transaction, StringComparison.OrdinalIgnoreCase) =>
                Classify(second),
            (Frontend.Bind, _) => _statements[second]?.Meaning,
            (Frontend.Describe, [Frontend.Statement, .. string name]) => _statements[name]?.Meaning,
            (Frontend.Describe, [Frontend.Portal, .. string name]) => _portals.GetValueOrDefault(name),
            (Frontend.Execute, _) => _portals.GetValueOrDefault(first),
            _ => null,
        };

        // A pool rolls back before it takes a connection back.
        return statement is { Kind: SqlKind.Join } || (IsDetached && statement is { Kind: SqlKind.Rollback });
    }

    /// <summary>Runs a join, or a ROLLBACK after the transaction's end.</summary>
    private void RunWithoutSession(SqlStatement statement, bool isQuery)
    {
        bool moves = statement.Kind == SqlKind.Join && (statement.Name != _token || IsDetached);
        if (!moves)
        {
            ToProgram.Add(Backend.CommandComplete, statement.Text + "\0");
            Run([], isQuery ? EndWithReady : static _ => { });
        }
        else if (!IsDetached && (IsInOwnTransaction || _status != Backend.Idle || (IsHome && _exchange.HasExecuted)))
        {
            // The driver would take its later statements for a part of that transaction.
            const string Why = "ccr_transaction cannot change inside BEGIN. Join before it, and leave after its end.";
            if (isQuery) // psycopg2 hides a FATAL error behind the closed connection
            {
                ToProgram.AddReport("ERROR", "25001", Why);
                ToProgram.Add(Backend.ReadyForQuery, [(byte)Backend.InFailedTransaction]);
            }

            Finish("25001", Why);
            Refuse("25001", Why);
        }
        else
        {
            Run(IsDetached ? [] : IsHome ? LeaveHome(_home!) : LeaveBranch(), hasFailed =>
            {
                (NextToken, _isMovedByQuery) = (statement.Name, isQuery);
                Stop(EndedCode, Attempt.NotOpen);
                if (hasFailed)
                {
                    Finish(EndedCode, "The connection's settings could not be read.");
                }
            });
        }
    }

    private IEnumerable<Step> LeaveBranch()
    {
        if (MustEndImplicitTransaction)
        {
            yield return new(CommitOwn());
        }
    }

    /// <summary>Outside a transaction, the server has no local values that could hide those of the session.</summary>
    private IEnumerable<Step> LeaveHome(Home home)
    {
        string[] names = [.. home.Changed];
        yield return Ask(names.Select(SettingSql.SelectAsHex));
        foreach ((string name, string? hex) in names.Zip(_rows))
        {
            _settings =
                _settings.With(name, hex is null ? null : Encoding.Latin1.GetString(Convert.FromHexString(hex)));
        }

        home.Changed.Clear();
    }

    /// <summary>Gives the connection's own session what the connection has changed in the branch.</summary>
    private IEnumerable<Step> ReturnHome(Home home)
    {
        foreach ((string name, string value) in home.Parameters)
        {
            if (_parameters[name] != value)
            {
                _told.TryAdd(name, _parameters[name]);
                _parameters[name] = value;
            }
        }

        foreach (string name in home.Removals == _statements.Removals ? [] : _session.Statements.Names.ToArray())
        {
            if (_statements[name] != _session.Statements[name])
            {
                Send(new(Frontend.Close, Sender.Own, name), $"{Frontend.Statement}{name}\0");
            }
        }

        (IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> now) =
            (home.Settings!.Values, _settings.Values);
        IEnumerable<string> changed = before == now ? []
            : before.Keys.Union(now.Keys).Where(name => before.GetValueOrDefault(name) != now.GetValueOrDefault(name));
        yield return Ask(SettingSql.InOrder(changed).Select(
            name => SettingSql.Set(name, now.GetValueOrDefault(name), isLocal: false)));
    }

    /// <summary>What the connection's own session has, while the connection is there and while it is away.</summary>
    private sealed class Home
    {
        /// <summary>The settings whose values have to be read before the next join.</summary>
        public HashSet<string> Changed { get; } = [];

        public bool HasUnknownSetting { get; set; }

        /// <summary>The advisory locks that it holds, by the count of the calls.</summary>
        public int Locks { get; set; }

        /// <summary>The state in which the connection has left it.</summary>
        public OwnSettings<string>? Settings { get; set; }

        /// <inheritdoc cref="Settings"/>
        public Dictionary<string, string> Parameters { get; set; } = [];

        /// <inheritdoc cref="StatementTable.Removals"/>
        public int Removals { get; set; }
    }
}
