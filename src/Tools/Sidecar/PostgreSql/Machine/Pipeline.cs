namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The messages that the server has yet to answer, and the state of the protocol that follows.</summary>
internal sealed class Pipeline(Stay stay)
{
    /// <summary>The sidecar's statement and portal. A Query would destroy the program's unnamed ones.</summary>
    public const string OwnName = "ccr_own";

    private readonly Queue<Request> _requests = [];

    public MessageBuffer ToServer => stay.Driver.ToServer;

    public IReadOnlyCollection<Request> Requests => _requests;

    public Request? Oldest => _requests.TryPeek(out Request oldest) ? oldest : null;

    /// <summary>The first column of the rows of the sidecar's last statements.</summary>
    public List<string?> Rows { get; } = [];

    public bool AwaitsServer => _requests.Count > 0 || stay.ServerRest.Bytes > 0;

    /// <summary>False while the server waits for a Sync, and holds its responses back.</summary>
    public bool IsSynced { get; private set; } = true;

    /// <summary>The program's next message waits until the server has answered.</summary>
    public bool Holds { get; set; }

    /// <summary>After an error in the extended protocol, the program's messages are dropped until its Sync.</summary>
    public bool Skips { get; set; }

    public bool IsCopying { get; set; }

    /// <inheritdoc cref="SessionMachine.HasFailed"/>
    public bool HasFailed { get; set; }

    /// <inheritdoc cref="SessionMachine.HasGoneOn"/>
    public bool HasGoneOn { get; set; }

    /// <summary>Since the last Sync, a Parse or a Bind still lacks the message that asks for a response.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Since the last Sync there is a portal, so the connection keeps its turn.</summary>
    public bool HasBound { get; set; }

    /// <summary>A statement has been executed that a server would commit only at the next Sync.</summary>
    public bool HasExecuted { get; set; }

    /// <summary>The program has sent a Sync, a Query or a function call.</summary>
    public void EndExchange() => (Skips, IsIncomplete, HasBound, HasExecuted) = (false, false, false, false);

    /// <summary>Records a message that is written next.</summary>
    public void Expect(Request request)
    {
        _requests.Enqueue(request);
        IsSynced = request.EndsWithReady;
        Holds |= request.Type == Frontend.Query;
        if (request.Name is { } name)
        {
            stay.Session.Statements.Expect(name, request.Statement);
            (request.IsOfProgram ? stay.Driver.Statements : null)?.Expect(name, request.Statement);
        }
    }

    public Verdict Pass(Request request)
    {
        Expect(request);
        return Verdict.Pass;
    }

    /// <summary>Sends a message of the sidecar's own.</summary>
    public void Send(Request request, string body = "")
    {
        Expect(request);
        ToServer.Add(request.Type, body);
    }

    /// <summary>Returns true if the program's message has to wait for the responses to earlier ones.</summary>
    public bool MustWait()
    {
        if (AwaitsServer && !IsSynced)
        {
            ToServer.Add(Frontend.Flush);
        }

        return Holds = AwaitsServer;
    }

    /// <summary>The message stays in the input, and gets its error when the machine is detached.</summary>
    public Verdict RefuseInOrder(string code, string why)
    {
        if (!MustWait())
        {
            stay.Refuse(code, why);
        }

        return Verdict.Wait;
    }

    /// <summary>Runs statements of the sidecar in one round trip. Their rows are then in <see cref="Rows"/>.</summary>
    public Step Ask(params IEnumerable<string> statements) => Ask(Sender.Own, statements);

    public Step Ask(Sender sender, IEnumerable<string> statements)
    {
        Rows.Clear();
        foreach (string sql in statements)
        {
            AddStatement(sql, new(Frontend.Execute, sender));
        }

        if (AwaitsServer && !IsSynced)
        {
            CloseOwn(sender);
            Send(new(Frontend.Sync, sender));
        }

        return default;
    }

    /// <summary>Sends statements of the sidecar in the program's exchange, which then brings their responses.</summary>
    public void Post(Request execute, params IEnumerable<string> statements)
    {
        foreach (string sql in statements)
        {
            AddStatement(sql, execute);
        }

        CloseOwn(execute.Sender);
    }

    /// <summary>The statement before may have failed, and left its names behind.</summary>
    public void AddStatement(string sql, Request execute)
    {
        CloseOwn(execute.Sender);
        Send(new(Frontend.Parse, execute.Sender), $"{OwnName}\0{sql}\0\0\0");
        Send(new(Frontend.Bind, execute.Sender), $"{OwnName}\0{OwnName}\0\0\0\0\0\0\0");
        Send(execute, $"{OwnName}\0\0\0\0\0");
    }

    /// <summary>Asks with the parameters of a statement of the program.</summary>
    public Step AskWith(string sql, BoundParameters parameters)
    {
        CloseOwn(Sender.Own);
        Send(new(Frontend.Parse, Sender.Own), $"{OwnName}\0{sql}\0{parameters.Types}");
        Send(new(Frontend.Bind, Sender.Own), $"{OwnName}\0{OwnName}\0{parameters.Encoded}\0\0");
        Send(new(Frontend.Execute, Sender.Own), $"{OwnName}\0\0\0\0\0");
        return Ask();
    }

    /// <summary>The server has created or removed a prepared statement.</summary>
    public void Confirm(Request answered)
    {
        if (answered.Name is { } name)
        {
            stay.Session.Statements.Set(name, answered.Statement);
            (answered.IsOfProgram ? stay.Driver.Statements : null)?.Set(name, answered.Statement);
        }
    }

    /// <summary>The server has answered the oldest message.</summary>
    public void Complete()
    {
        Confirm(_requests.Peek());
        Dequeue();
    }

    /// <summary>After an error, the server drops all messages up to the next Sync.</summary>
    public void DropUntilSync()
    {
        while (Oldest is { Type: not Frontend.Sync })
        {
            Dequeue();
        }

        IsSynced &= _requests.Count > 0;
    }

    private void Dequeue()
    {
        _requests.Dequeue();
        if (_requests.Count == 0)
        {
            stay.Driver.Statements.Settle();
            stay.Session.Statements.Settle();
        }
    }

    private void CloseOwn(Sender sender)
    {
        Send(new(Frontend.Close, sender), $"{Frontend.Portal}{OwnName}\0");
        Send(new(Frontend.Close, sender), $"{Frontend.Statement}{OwnName}\0");
    }
}
