using Ccr.Databases.Branches.Sharing;
using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar;

/// <summary>
/// The rules of one driver's connection to a branch's session, without I/O. It takes the bytes of both sides, and fills
/// a buffer for each. Messages pass unchanged and in pieces, with these exceptions:
/// <list type="bullet">
/// <item>The driver's own transaction is a savepoint, and its BEGIN, COMMIT and ROLLBACK are never sent.</item>
/// <item>Outside BEGIN each exchange has a savepoint too, so that an error undoes only that exchange.</item>
/// <item>Other SQL that would end the branch is not sent either, and fails the transaction.</item>
/// <item>Connections share the session in turns. Statements of the sidecar give each one its own state.</item>
/// <item>After <see cref="Close"/> the session is made idle, and each further statement gets an error.</item>
/// </list>
/// The machine answers a message itself only when the server has answered all earlier ones. That keeps the order. Each
/// of its parts knows only those that the constructor creates before it.
/// </summary>
internal sealed class SessionMachine
{
    public const string Interrupted =
        "A connection was closed during a statement, so the program cannot know the statement's result.";

    private const string NotRun =
        "The work has ended before a statement was run. Wait for the result of each statement.";

    private readonly Stay _stay;
    private readonly Pipeline _pipeline;
    private readonly Scripts _scripts;
    private readonly ConnectionSettings _settings;
    private readonly PreparedStatements _prepared;
    private readonly Cursors _cursors;
    private readonly OwnTransaction _own;
    private readonly TransactionControl _control;
    private readonly Turns _turns;
    private readonly Greeting _greeting;
    private readonly Moves _moves;
    private readonly ProgramReader _program;
    private readonly ServerReader _server;

    /// <summary>Begins a connection whose user name is a token.</summary>
    public SessionMachine(SessionStart start)
        : this(new(start, home: null), token: "", MoveBy.Sidecar) => _greeting.BeginInBranch();

    private SessionMachine(DriverState driver, string token, MoveBy arrival)
    {
        _stay = new(driver, token);
        _stay.HasTurn = IsHome;
        _pipeline = new(_stay);
        _scripts = new(_stay, _pipeline);
        _settings = new(_stay, _pipeline);
        RoutineWatch watch = new(_stay, _pipeline, _settings);
        _prepared = new(_stay, _pipeline);
        _cursors = new(_stay, _pipeline);
        AdvisoryLocks locks = new(_stay, _pipeline, _scripts);
        _own = new(_stay, _pipeline, _settings, watch, _cursors, locks);
        _control = new(_stay, _pipeline, _scripts, _settings, _own);
        _turns = new(_stay, _pipeline, _settings, watch, _prepared, _cursors, locks);
        _greeting = new(_stay, _pipeline, _settings, _own, _turns);
        _moves = new(_stay, _pipeline, _scripts, _settings, _prepared, _cursors, _own, arrival);
        StatementScripts statements =
            new(_stay, _pipeline, _scripts, _settings, watch, _prepared, _cursors, locks, _own, _control, _turns);
        _program = new(
            _stay, _pipeline, _scripts, _moves,
            new(_stay, _pipeline, _scripts, watch, _prepared, _cursors, _own, _turns, statements, _moves),
            new(_stay, _pipeline, _scripts, watch, _prepared, _cursors, _own, _turns, statements, _moves));
        _server = new(_stay, _pipeline, _scripts, _settings, _prepared, _cursors, _own);
    }

    public MessageBuffer ToProgram => _stay.ToProgram;

    public MessageBuffer ToServer => _pipeline.ToServer;

    /// <summary>The size of a message that has to be read as a whole, if the last input ended in one. Else 0.</summary>
    public int NeededBytes => _program.NeededBytes;

    /// <summary>The server's last error. The caller clears it.</summary>
    public ServerError? Error { get => _server.Error; set => _server.Error = value; }

    /// <summary>True if some work has succeeded after the last error. The caller clears it.</summary>
    public bool HasGoneOn { get => _pipeline.HasGoneOn; set => _pipeline.HasGoneOn = value; }

    /// <summary>Why the transaction must roll back, or null.</summary>
    public string? Violation => _stay.Violation;

    /// <summary>True after an error that no rollback to a savepoint has undone.</summary>
    public bool HasFailed => _pipeline.HasFailed;

    /// <summary>True if the server has shown that some SQL has ended the branch after all.</summary>
    public bool HasEndedBranch => _server.HasEndedBranch;

    /// <summary>Why the session is in an unknown state, or null. Nobody may use such a session again.</summary>
    public string? BrokenBecause => _stay.BrokenBecause;

    public bool IsBroken => BrokenBecause is not null;

    /// <summary>True if the program's connection is to be closed after its last bytes.</summary>
    public bool IsFinished => _stay.IsFinished;

    /// <inheritdoc cref="Stay.IsClosed"/>
    public bool IsClosed => _stay.IsClosed;

    /// <summary>True once the machine no longer needs the session.</summary>
    public bool IsDetached => _stay.IsDetached;

    /// <inheritdoc cref="Stay.IsHome"/>
    public bool IsHome => _stay.IsHome;

    /// <inheritdoc cref="OwnTransaction.IsExplicit"/>
    public bool IsInOwnTransaction => _own.IsExplicit;

    public bool AwaitsServer => _pipeline.AwaitsServer;

    /// <summary>True if nothing happens until the program sends more.</summary>
    public bool AwaitsProgram => ToServer.Count == 0
        && (_pipeline.IsCopying || !((_pipeline.Holds && AwaitsServer) || _scripts.IsRunning));

    /// <summary>True if another user could send the session its next message.</summary>
    public bool IsIdle => !AwaitsServer && _pipeline.IsSynced && !_stay.ProgramRest.IsPassing && ToServer.Count == 0;

    /// <summary>True while a statement of the program is under way.</summary>
    public bool IsRunning => _program.IsRunning();

    /// <summary>The next message needs the session. The caller then calls <see cref="TakeTurn"/>.</summary>
    public bool WantsTurn => _stay.WantsTurn;

    /// <summary>What the next message waits for in another connection, or null. Offer it again later.</summary>
    public string? BlockedBecause => _stay.BlockedBecause;

    /// <summary>The token that the connection joins next, or an empty one. Null until it asks to move.</summary>
    public string? NextToken => _moves.NextToken;

    /// <inheritdoc cref="Home.WhyNoJoin"/>
    public string? WhyNoJoin => _stay.Driver.Home?.WhyNoJoin;

    /// <summary>Begins in the connection's own session, whose server has just accepted its user.</summary>
    public static SessionMachine AtHome(SessionStart start)
    {
        SessionMachine machine = new(new(start, new(start.Routines)), token: "", MoveBy.Sidecar);
        machine._greeting.BeginAtHome();
        return machine;
    }

    /// <summary>Returns the number of bytes that it has taken. The others have to be offered again.</summary>
    public int FromProgram(ReadOnlySpan<byte> input)
    {
        _program.NeededBytes = 0;
        int taken = 0;
        while (!IsFinished && taken < input.Length && ToServer.HasRoom && ToProgram.HasRoom)
        {
            Phase before = _stay.Phase;
            int step = _program.Take(input[taken..]);
            Advance();
            taken += step;
            if (step == 0 && _stay.Phase == before)
            {
                break;
            }
        }

        if (taken == input.Length)
        {
            _program.ReleaseMemory();
        }

        return taken;
    }

    /// <inheritdoc cref="FromProgram"/>
    public int FromServer(ReadOnlySpan<byte> input)
    {
        int taken = 0;
        while (!IsBroken && taken < input.Length && ToProgram.HasRoom
            && _server.Take(input[taken..]) is > 0 and int step)
        {
            taken += step;
            Advance();
        }

        return taken;
    }

    /// <summary>Gives the session this connection's state. That costs no round trip of its own.</summary>
    public void TakeTurn(SharedSession session)
    {
        (_stay.Session, _stay.HasTurn, _stay.WantsTurn) = (session, true, false);
        if (session.User != _settings
            && (_control.RejectionOfDefaults() ?? _stay.Driver.Parameters.RejectionOfEncoding) is { } rejected)
        {
            _stay.Refuse(SqlStatement.NotSupported, rejected.Text);
        }
        else if (_stay.Phase == Phase.Starting)
        {
            _scripts.Run(_greeting.Apply(), hasFailed => _greeting.Greet(hasFailed ? Error : null));
        }
        else
        {
            _pipeline.Ask(Sender.Sidecar, _turns.Adopt());
        }

        Advance();
    }

    /// <summary>Returns true if it has given its turn up.</summary>
    public bool TryEndTurn()
    {
        bool ends = _stay.HasTurn && IsIdle && !_scripts.IsRunning && !_own.IsOpen && !_pipeline.HasBound;
        _stay.HasTurn &= !ends;
        return ends;
    }

    /// <summary>The connection gets no further turn. Its statements get this error.</summary>
    public void GiveUp(string why, string? code = null)
    {
        _stay.Stop(code ?? Stay.EndedCode, why);
        Advance();
    }

    /// <summary>The work has ended. The transaction fails if the program has sent more than has been run.</summary>
    /// <param name="unread">All bytes of the program that the machine has not taken.</param>
    /// <param name="why">The error for later statements.</param>
    public void Close(ReadOnlySpan<byte> unread, string why)
    {
        _stay.Violation ??= !IsClosed && _program.HasUnfinishedWork(unread) ? NotRun : null;
        GiveUp(why);
    }

    /// <summary>The program has closed its connection.</summary>
    /// <param name="unread">All bytes of the program that the machine has not taken.</param>
    public void Leave(ReadOnlySpan<byte> unread)
    {
        _program.Leave(unread);
        Advance();
    }

    /// <inheritdoc cref="Stay.Break"/>
    public void Break(string why) => _stay.Break(why);

    /// <summary>Asks to join before the connection's first statement.</summary>
    public void JoinAtLogin(string token)
    {
        _moves.Ask(token, MoveBy.Sidecar);
        GiveUp(Attempt.NotOpen);
    }

    /// <summary>
    /// The work has ended while the connection was idle. If the connection has an ordinary user, its next statement
    /// stays in the input, and sets <see cref="WantsTurn"/>. A move and a ROLLBACK are still answered at once.
    /// </summary>
    public void Pause(string why)
    {
        _moves.IsPaused = _stay.Driver.Home is not null;
        Close(unread: default, why);
    }

    /// <param name="refusal">The error for the statements. Null lets them run in the connection's own session.</param>
    public void Resume(string? refusal)
    {
        (_moves.IsPaused, _stay.WantsTurn) = (false, false);
        if (refusal is null)
        {
            _moves.Ask("", MoveBy.Sidecar);
        }
        else
        {
            _stay.Refusal = (Stay.EndedCode, refusal);
        }
    }

    /// <summary>The machine for <see cref="NextToken"/>. After a token, call <see cref="AnswerJoin"/>.</summary>
    public SessionMachine Next()
    {
        (DriverState driver, Home home) = (_stay.Driver, _stay.Driver.Home!);
        OwnSettings<string> settings = _own.IsExplicit ? _own.Savepoints.AtBegin : _settings.Current.Committed();
        if (IsHome)
        {
            home.NoteDeparture(driver, settings);
        }

        SessionMachine next = new(driver, NextToken!, _moves.Departure);
        next._settings.Current = settings;
        if (next.IsHome)
        {
            next._scripts.Run(
                home.Return(next._stay, next._pipeline, next._prepared, settings),
                hasFailed => next._moves.Answer(hasFailed ? "The connection's settings were lost." : null));
            next.Advance();
        }

        return next;
    }

    /// <param name="refusal">Null if the connection has moved. Otherwise all its statements get this error.</param>
    public void AnswerJoin(string? refusal)
    {
        _moves.Answer(refusal);
        Advance();
    }

    /// <summary>Sends what the new state calls for.</summary>
    private void Advance()
    {
        if (IsDetached)
        {
            _ = IsBroken || _scripts.Continue();
            return;
        }

        if (IsClosed && _stay.ProgramRest.IsPassing)
        {
            _stay.Violation ??= Interrupted;
            Break(Interrupted); // the server has a part of a message
            return;
        }

        if (IsClosed && _pipeline.IsCopying)
        {
            _pipeline.IsCopying = false;
            ToServer.Add(Frontend.CopyFail, "the transaction's work has ended\0");
        }

        if (_stay.ProgramRest.IsPassing || _scripts.Continue())
        {
            return;
        }

        _own.SettleImplicit();

        // The server would ignore a Sync during a COPY, so that Sync waits for the last response. A driver may prepare
        // a statement with only a Flush, and must not keep its turn for that.
        if (!_pipeline.IsSynced && !(IsHome && IsFinished) && (IsClosed
            ? !(_pipeline.Holds && AwaitsServer)
            : !(IsHome || AwaitsServer || _pipeline.Holds || _pipeline.Skips || _pipeline.HasBound)))
        {
            _pipeline.Send(new(Frontend.Sync, Sender.Sidecar));
        }

        if (!AwaitsServer && _pipeline.IsSynced && !_server.RestoreName() && IsClosed)
        {
            (_stay.Phase, _stay.HasTurn) = (Phase.Detached, false);
            _cursors.Abandon();
        }
    }
}
