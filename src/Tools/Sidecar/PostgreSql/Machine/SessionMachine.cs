namespace Ccr.Sidecar;

/// <summary>
/// The rules of one driver's connection to a branch's session, without I/O. It takes the bytes of both sides, and fills
/// a buffer for each. Messages pass unchanged and in pieces, with these exceptions:
/// <list type="bullet">
/// <item>The driver's own transaction is a savepoint, and its BEGIN, COMMIT and ROLLBACK are never sent.</item>
/// <item>Other SQL that would end the branch is not sent either, and fails the transaction.</item>
/// <item>After <see cref="Close"/> the session is made idle, and each further statement gets an error.</item>
/// </list>
/// The machine answers a message itself only when the server has answered all earlier ones. That keeps the order.
/// </summary>
internal sealed partial class SessionMachine
{
    private const string EndedCode = "25000", RejectedCode = "2D000", ProtocolCode = "08P01";

    private const string Interrupted =
        "A connection was closed during a statement, so the program cannot know the statement's result.";

    /// <summary>The messages that the server has yet to answer.</summary>
    private readonly Queue<Request> _requests = [];

    private readonly SessionStart _start;
    private (string Code, string Text) _refusal = (EndedCode, Attempt.NotOpen);
    private Phase _phase;
    private Rest _programRest, _serverRest;

    /// <summary>False while the server waits for a Sync, and holds its responses back.</summary>
    private bool _isSynced = true;

    /// <summary>The program's next message waits until the server has answered.</summary>
    private bool _holds;

    /// <summary>After an error in the extended protocol, the program's messages are dropped until its Sync.</summary>
    private bool _skips;

    private bool _isCopying, _hasLeft, _hasUnsyncedWork;

    public SessionMachine(SessionStart start)
    {
        (_start, Leftovers) = (start, start.Leftovers);
        _sessionName = start.Parameters.GetValueOrDefault(ApplicationName, "");
        Start();
    }

    private enum Phase
    {
        Starting,
        Open,
        Closing,
        Detached,
    }

    /// <summary>Who gets the response to a message.</summary>
    private enum Sender
    {
        Program,

        /// <summary>The response is dropped.</summary>
        Sidecar,

        /// <summary>The query applies the startup parameters.</summary>
        Startup,

        /// <summary>The query stands for a Query message with BEGIN, COMMIT or ROLLBACK.</summary>
        OwnQuery,

        /// <summary>The same for an Execute message.</summary>
        OwnExecute,
    }

    public MessageBuffer ToProgram { get; } = new();

    public MessageBuffer ToServer { get; } = new();

    public Leftovers Leftovers { get; private set; }

    /// <summary>The server's last error. The caller clears it.</summary>
    public ServerError? Error { get; set; }

    /// <summary>Why the transaction must roll back, or null.</summary>
    public string? Violation { get; private set; }

    /// <summary>True between the driver's own BEGIN and its end.</summary>
    public bool IsInOwnTransaction { get; private set; }

    /// <summary>True after an error that no rollback to a savepoint has undone.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>True if the server has shown that some SQL has ended the branch after all.</summary>
    public bool HasEndedBranch { get; private set; }

    /// <summary>Why the session is in an unknown state, or null. Nobody may use such a session again.</summary>
    public string? BrokenBecause { get; private set; }

    public bool IsBroken => BrokenBecause is not null;

    /// <summary>True if the program's connection is to be closed after its last bytes.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>True once no further message of the program reaches the server.</summary>
    public bool IsClosed => _phase >= Phase.Closing;

    /// <summary>True once the machine no longer needs the session.</summary>
    public bool IsDetached => _phase == Phase.Detached;

    public bool AwaitsServer => _requests.Count > 0 || _serverRest.Bytes > 0;

    /// <summary>True if another user could send the session its next message.</summary>
    public bool IsIdle => !AwaitsServer && _isSynced && !_programRest.IsPassing && ToServer.Count == 0;

    /// <summary>The work has ended.</summary>
    public void Close()
    {
        _phase = IsClosed ? _phase : Phase.Closing;
        Advance();
    }

    /// <summary>The program has closed its connection.</summary>
    public void Leave()
    {
        // PostgreSQL would undo a statement whose Sync is missing.
        Violation ??= !IsClosed && _hasUnsyncedWork ? Interrupted : null;
        _hasLeft = IsFinished = true;
        Close();
    }

    /// <summary>The session cannot be used any more.</summary>
    public void Break(string why)
    {
        Finish("08006", why);
        (BrokenBecause, _phase) = (BrokenBecause ?? why, Phase.Detached);
    }

    private void Finish(string code, string why)
    {
        if (!IsFinished && !_serverRest.IsPassing)
        {
            ToProgram.AddReport("FATAL", code, why);
        }

        IsFinished = true;
    }

    /// <summary>Fails the transaction. The program's next statement gets the reason.</summary>
    private void Refuse(string code, string why)
    {
        Violation ??= why;
        _refusal = (code, why);
        _phase = IsClosed ? _phase : Phase.Closing;
    }

    /// <summary>Sends what the new state calls for.</summary>
    private void Advance()
    {
        if (IsDetached)
        {
            return;
        }

        if (_phase == Phase.Closing && _programRest.IsPassing)
        {
            Violation ??= Interrupted;
            Break(Interrupted); // the server has a part of a message
            return;
        }

        if (_phase == Phase.Closing && _isCopying)
        {
            _isCopying = false;
            ToServer.Add('f', "the transaction's work has ended\0");
        }

        // The server would ignore a Sync during a COPY, so that Sync waits for the last response.
        if (_phase == Phase.Closing && !_isSynced && !(_holds && AwaitsServer))
        {
            Send(new('S', Sender.Sidecar));
        }

        if (!AwaitsServer && _isSynced && !_programRest.IsPassing && !RestoreName() && _phase == Phase.Closing)
        {
            _phase = Phase.Detached;
        }
    }

    /// <summary>Sends a message of the sidecar's own.</summary>
    private void Send(Request request, string body = "")
    {
        Expect(request);
        ToServer.Add(request.Type, body);
    }

    /// <summary>Records a message that is written next.</summary>
    private void Expect(Request request)
    {
        CloseLeftovers();
        _requests.Enqueue(request);
        _isSynced = request.EndsWithReady;
        _hasUnsyncedWork = !_isSynced && (_hasUnsyncedWork || request.Type == 'E');
        _holds |= request.Type == 'Q';
    }

    /// <summary>A message that awaits its response.</summary>
    /// <param name="Type">The message's type.</param>
    /// <param name="Sender">Who gets the response.</param>
    /// <param name="Name">The entry of <see cref="Leftovers"/> that the message creates or closes.</param>
    /// <param name="Own">The statement of the driver that a query stands for.</param>
    private readonly record struct Request(char Type, Sender Sender, string? Name = null, SqlStatement? Own = null)
    {
        public bool EndsWithReady => Type is 'Q' or 'S' or 'F';
    }

    /// <summary>The unread end of a message, and whether it goes to the other side.</summary>
    private record struct Rest(int Bytes, bool Passes)
    {
        public readonly bool IsPassing => Bytes > 0 && Passes;

        public int Take(ReadOnlySpan<byte> input, MessageBuffer to)
        {
            int count = Math.Min(Math.Min(Bytes, input.Length), MessageBuffer.ChunkBytes);
            to.Write(Passes ? input[..count] : default);
            Bytes -= count;
            return count;
        }
    }
}
