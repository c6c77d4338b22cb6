using System.Buffers.Binary;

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
/// The machine answers a message itself only when the server has answered all earlier ones. That keeps the order.
/// </summary>
internal sealed partial class SessionMachine
{
    private const string EndedCode = "25000", ProtocolCode = "08P01", LimitCode = "54000";

    private const string Interrupted =
        "A connection was closed during a statement, so the program cannot know the statement's result.";

    private const string NotRun =
        "The work has ended before a statement was run. Wait for the result of each statement.";

    /// <summary>The messages that the server has yet to answer.</summary>
    private readonly Queue<Request> _requests = [];

    private readonly SessionStart _start;

    /// <summary>After a join, it is the branch's only from the first turn on.</summary>
    private SharedSession _session;
    private (string Code, string Text) _refusal = (EndedCode, Attempt.NotOpen);
    private volatile Phase _phase;
    private Rest _programRest, _serverRest;

    /// <summary>False while the server waits for a Sync, and holds its responses back.</summary>
    private bool _isSynced = true;

    /// <summary>The program's next message waits until the server has answered.</summary>
    private bool _holds;

    /// <summary>After an error in the extended protocol, the program's messages are dropped until its Sync.</summary>
    private bool _skips;

    /// <summary>What the program has sent since its last Sync or Query.</summary>
    private Exchange _exchange;

    private bool _isCopying;

    /// <summary>Begins a connection whose user name is a token.</summary>
    public SessionMachine(SessionStart start)
    {
        (_start, _session) = (start, start.Session);
        _parameters = new(_session.Parameters, StringComparer.OrdinalIgnoreCase);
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

        /// <summary>A part of the program's Query. The program gets all but ReadyForQuery.</summary>
        Part,

        /// <summary>A message of the sidecar for the program's statement. The program gets only its error.</summary>
        Own,

        /// <summary>The program gets nothing of the response.</summary>
        Sidecar,
    }

    public MessageBuffer ToProgram { get; } = new();

    public MessageBuffer ToServer { get; } = new();

    /// <summary>The server's last error. The caller clears it.</summary>
    public ServerError? Error { get; set; }

    /// <summary>True if some work has succeeded after the last error. The caller clears it.</summary>
    public bool HasGoneOn { get; set; }

    /// <summary>Why the transaction must roll back, or null.</summary>
    public string? Violation { get; private set; }

    /// <summary>True after an error that no rollback to a savepoint has undone.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>True if the server has shown that some SQL has ended the branch after all.</summary>
    public bool HasEndedBranch { get; private set; }

    /// <summary>Why the session is in an unknown state, or null. Nobody may use such a session again.</summary>
    public string? BrokenBecause { get; private set; }

    public bool IsBroken => BrokenBecause is not null;

    /// <summary>True if the program's connection is to be closed after its last bytes.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>True once no further message of the program reaches the server. Other connections read it.</summary>
    public bool IsClosed => _phase >= Phase.Closing;

    /// <summary>True once the machine no longer needs the session.</summary>
    public bool IsDetached => _phase == Phase.Detached;

    public bool AwaitsServer => _requests.Count > 0 || _serverRest.Bytes > 0;

    /// <summary>True if another user could send the session its next message.</summary>
    public bool IsIdle => !AwaitsServer && _isSynced && !_programRest.IsPassing && ToServer.Count == 0;

    /// <summary>True while a statement of the program is under way.</summary>
    public bool IsRunning => (IsInScript && _isGreeted) || _requests.Any(static one =>
        one is { IsOfProgram: true, Type: Frontend.Query or Frontend.Execute or Frontend.FunctionCall });

    /// <summary>The work has ended. The transaction fails if the program has sent more than has been run.</summary>
    /// <param name="unread">All bytes of the program that the machine has not taken.</param>
    /// <param name="why">The error for later statements.</param>
    public void Close(ReadOnlySpan<byte> unread, string why)
    {
        Violation ??= !IsClosed && HasUnfinishedWork(unread) ? NotRun : null;
        Stop(EndedCode, why);
        Advance();
    }

    /// <summary>The program has closed its connection.</summary>
    /// <param name="unread">All bytes of the program that the machine has not taken.</param>
    public void Leave(ReadOnlySpan<byte> unread)
    {
        // PostgreSQL would undo a statement whose Sync is missing.
        Violation ??= IsRunning || (!IsClosed && (_exchange.HasExecuted || HasUnfinishedWork(unread)))
            ? Interrupted
            : null;
        IsFinished = true;
        Stop(EndedCode, Attempt.NotOpen);
        Advance();
    }

    /// <summary>The session cannot be used any more.</summary>
    public void Break(string why)
    {
        Finish("08006", why);
        (BrokenBecause, _phase) = (BrokenBecause ?? why, Phase.Detached);
    }

    private bool HasUnfinishedWork(ReadOnlySpan<byte> unread)
    {
        for (long at = _programRest.Bytes; at < unread.Length;)
        {
            ReadOnlySpan<byte> message = unread[(int)at..];
            long length = message.Length < MessageBuffer.HeaderBytes
                ? message.Length
                : 1L + BinaryPrimitives.ReadUInt32BigEndian(message[1..]);
            if ((char)message[0] is not (Frontend.Sync or Frontend.Flush or Frontend.Close or Frontend.Terminate))
            {
                // What follows a join is not for this transaction.
                return !(length > MessageBuffer.HeaderBytes && length <= message.Length
                    && IsOfJoin((char)message[0], message[MessageBuffer.HeaderBytes..(int)length]));
            }

            at += length;
        }

        return _exchange.IsIncomplete;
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
        Stop(code, why);
    }

    /// <summary>Passes no further message on.</summary>
    private void Stop(string code, string why)
    {
        if (_phase == Phase.Starting)
        {
            Finish(code, why);
        }

        if (!IsClosed)
        {
            (_refusal, _phase) = ((code, why), Phase.Closing);
        }

        (WantsTurn, BlockedBecause) = (false, null);
    }

    /// <summary>Sends what the new state calls for.</summary>
    private void Advance()
    {
        if (IsDetached)
        {
            _ = IsBroken || ContinueScript();
            return;
        }

        if (IsClosed && _programRest.IsPassing)
        {
            Violation ??= Interrupted;
            Break(Interrupted); // the server has a part of a message
            return;
        }

        if (IsClosed && _isCopying)
        {
            _isCopying = false;
            ToServer.Add(Frontend.CopyFail, "the transaction's work has ended\0");
        }

        if (_programRest.IsPassing || ContinueScript())
        {
            return;
        }

        SettleImplicit();

        // The server would ignore a Sync during a COPY, so that Sync waits for the last response. A driver may prepare
        // a statement with only a Flush, and must not keep its turn for that.
        if (!_isSynced && !(IsHome && IsFinished) && (IsClosed
            ? !(_holds && AwaitsServer)
            : !(IsHome || AwaitsServer || _holds || _skips || _exchange.HasBound)))
        {
            Send(new(Frontend.Sync, Sender.Sidecar));
        }

        if (!AwaitsServer && _isSynced && !RestoreName() && IsClosed)
        {
            (_phase, HasTurn) = (Phase.Detached, false);
            _heldCursors.Clear();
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
        _requests.Enqueue(request);
        _isSynced = request.EndsWithReady;
        _holds |= request.Type == Frontend.Query;
        if (request.Name is { } name)
        {
            _session.Statements.Expect(name, request.Statement);
            (request.IsOfProgram ? _statements : null)?.Expect(name, request.Statement);
        }
    }

    /// <summary>A message that awaits its response.</summary>
    /// <param name="Type">The message's type.</param>
    /// <param name="Sender">Who gets the response.</param>
    /// <param name="Name">The prepared statement that the message replaces, or null.</param>
    /// <param name="Statement">What that name stands for afterwards, or null.</param>
    private readonly record struct Request(
        char Type, Sender Sender, string? Name = null, PreparedStatement? Statement = null)
    {
        /// <inheritdoc cref="SqlStatement.IsWork"/>
        public bool IsWork { get; init; }

        /// <summary>In the connection's own session: the statements that the server has yet to complete.</summary>
        public Queue<SqlStatement>? Notes { get; init; }

        public bool IsOfProgram => Sender is Sender.Program or Sender.Part;

        public bool EndsWithReady => Type is Frontend.Query or Frontend.Sync or Frontend.FunctionCall;
    }

    /// <param name="IsIncomplete">A Parse or a Bind still lacks the message that asks for a response.</param>
    /// <param name="HasBound">There is a portal, so the connection keeps its turn.</param>
    /// <param name="HasExecuted">A server would commit a statement only at the Sync.</param>
    private record struct Exchange(bool IsIncomplete, bool HasBound, bool HasExecuted);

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
