using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>Statements that were sent together, and their results so far.</summary>
internal sealed class Request(string text, IReadOnlyDictionary<string, object?> parameters)
{
    public string Text => text;

    public IReadOnlyDictionary<string, object?> Parameters => parameters;

    public List<Relation> Results { get; } = [];

    /// <summary>The error that has ended it. One that is no <see cref="ServerException"/> is the model's.</summary>
    public Exception? Error { get; set; }

    /// <summary>The client gets each result before the next statement runs.</summary>
    public bool AnswersOneByOne { get; init; }

    /// <summary>A conflict with another transaction is injected into its first change.</summary>
    public bool MeetsConflict { get; set; }

    public bool EndsInTransaction { get; set; }

    public Action Answered { get; set; } = () => { };
}

/// <summary>A session of a <see cref="Server"/>. It runs a request until that waits for a lock or a standby.</summary>
internal abstract class Session(Server server)
{
    private const int CachedMax = 2_000;

    private static readonly Dictionary<(bool, string), List<Query>> Compiled = [];

    private Transaction? _transaction;
    private Action? _afterStandby;
    private int _waits, _answers;

    public Server Server => server;

    public int Id { get; set; }

    public string Application { get; set; } = "";

    public DateTime Connected { get; } = server.Clock.Now;

    public DateTime LastUsed { get; private set; } = server.Clock.Now;

    /// <summary>Tells the client that the server has closed the session.</summary>
    public Action<ServerException?> Closed { get; set; } = _ => { };

    public Request? Running { get; private set; }

    public Transaction? WaitsFor { get; private set; }

    public bool WaitsForStandby => _afterStandby is not null;

    public bool IsClosed => !server.Sessions.Contains(this);

    public long LastSerial { get; set; }

    /// <summary>Begins an implicit one if there is none.</summary>
    public Transaction Transaction => _transaction ??= new() { Session = this };

    public bool HasTransaction => _transaction is not null;

    /// <summary>True inside BEGIN or XA START.</summary>
    protected bool IsInBlock { get; set; }

    protected abstract TimeSpan? LockTimeout { get; }

    /// <summary>The server ends the session if it is idle for so long.</summary>
    protected abstract TimeSpan? IdleTimeout { get; }

    public void Execute(Request request)
    {
        Running = request;
        Continue();
    }

    public abstract ServerException Error(ErrorCode code);

    public abstract object? Setting(string name);

    public abstract object? Call(string function, object?[] arguments);

    /// <summary>A view of the catalog, or null.</summary>
    public abstract Relation? View(string name);

    public Table TableNamed(string name) =>
        server.Storage.Tables.GetValueOrDefault(LocalName(name)) ?? throw Error(ErrorCode.NoTable);

    public void CreateTable(string name, ColumnDefinition[] columns, string[] key, string comment)
    {
        AssignId();
        server.Storage.Tables.TryAdd(LocalName(name), new(LocalName(name), columns, key)
        {
            Number = server.NewObjectNumber(),
            Created = server.Clock.Now,
            Comment = comment,
        });
    }

    public void Write(Row row, object?[]? values)
    {
        if (Running is { MeetsConflict: true })
        {
            throw Error(ErrorCode.Deadlock);
        }

        if (server.Storage.Tables[Storage.Locks].Rows.GetValueOrDefault(Storage.Share + row.Table.Name) is { } shared)
        {
            Transaction.WaitFor(shared);
        }

        AssignId();
        Transaction.Write(row, values);
    }

    public void Retry(Transaction ended)
    {
        if (WaitsFor == ended)
        {
            WaitsFor = null;
            Continue();
        }
    }

    /// <summary>A cancelled wait for the standby ends with success, although the standby lacks the commit.</summary>
    public void Cancel()
    {
        EndLockWait(ErrorCode.Cancelled);
        EndStandbyWait();
    }

    public void EndStandbyWait()
    {
        if (FinishCommit())
        {
            Continue();
        }
    }

    /// <summary>The request's next statement runs after this time.</summary>
    public object? Pause(TimeSpan time)
    {
        Request request = Running!;
        Action wake = _afterStandby = () => _ = request;
        server.Clock.Schedule(time, () => (ReferenceEquals(_afterStandby, wake) ? this : null)?.EndStandbyWait());
        return null;
    }

    /// <summary>The client has closed its connection. A statement that waits does not notice that.</summary>
    public void Disconnect()
    {
        Closed = _ => { };
        if (Running is { } request)
        {
            request.Answered = () => Terminate();
        }
        else
        {
            Terminate();
        }
    }

    public void Terminate(bool isCrash = false)
    {
        if (server.Sessions.Remove(this))
        {
            FinishCommit();
            (Running, WaitsFor) = (null, null);
            Reset();
            Closed(isCrash || !server.IsPostgreSql
                ? null
                : new("57P01: terminating connection due to administrator command", "57P01"));
        }
    }

    /// <summary>What a pool does before it hands the session out again.</summary>
    public virtual void Reset() => End(commits: false);

    /// <summary>Compiles a statement that only this engine has, or returns null.</summary>
    protected abstract Query? CompileCommand(Tokens tokens);

    /// <summary>Replaces a query on views that the model lacks.</summary>
    protected abstract string Simplify(string sql);

    protected abstract void AfterError(ServerException error);

    protected virtual void BeforeQuery()
    {
    }

    protected virtual void AfterStatement(bool isLast)
    {
    }

    /// <summary>A lock that is not shared conflicts only with itself. One that waits delays no writer.</summary>
    protected void LockTables(IEnumerable<string> names, bool isShared)
    {
        foreach (Table table in names.Select(TableNamed))
        {
            (isShared ? table.Rows.Values.ToList() : []).ForEach(Transaction.WaitFor);
            Transaction.Lock(server.Storage.Tables[Storage.Locks].RowOf((isShared ? Storage.Share : "") + table.Name));
        }
    }

    protected void TakeSnapshot() => Transaction.Snapshot = CopyTables();

    protected Dictionary<Table, Table> CopyTables() =>
        server.Storage.Tables.Values.ToDictionary(table => table, table => table.Copy());

    protected void AssignId() => Transaction.Id = Transaction.Id != 0 ? Transaction.Id : server.Storage.NextId++;

    protected void End(bool commits)
    {
        if (Detach() is { } ended)
        {
            server.End(ended, commits);
        }
    }

    protected Transaction? Detach()
    {
        (Transaction? detached, _transaction, IsInBlock) = (_transaction, null, false);
        detached?.Session = null;
        return detached;
    }

    /// <summary>Finishes the statement when the standby has it.</summary>
    protected void AfterStandby(Action finish)
    {
        _afterStandby = finish;
        server.Storage.Position++;
        _ = server.IsStandbyStalled || FinishCommit();
        server.Follower?.Ship();
    }

    private bool FinishCommit()
    {
        (Action? finish, _afterStandby) = (_afterStandby, null);
        finish?.Invoke();
        return finish is not null;
    }

    private string LocalName(string name) =>
        name.StartsWith($"{server.Database}.", StringComparison.Ordinal) ? name[(server.Database.Length + 1)..] : name;

    private void Continue()
    {
        Request request = Running!;
        int mark = 0;
        try
        {
            List<Query> statements = Compile(request.Text);
            while (request.Results.Count < statements.Count && !WaitsForStandby && Running is not null)
            {
                mark = _transaction?.Mark ?? 0;
                _transaction?.Statement += 1;
                request.Results.Add(statements[request.Results.Count](new Scope(this, request.Parameters)));
                AfterStatement(isLast: request.Results.Count == statements.Count);
            }
        }
        catch (LockWaitException wait)
        {
            _transaction?.RollbackTo(mark);
            BeginLockWait(wait.Holder);
            return;
        }
        catch (Exception e)
        {
            _transaction?.RollbackTo(mark);
            request.Error = e is ServerException ? e : new NotSupportedException($"{e.Message} {request.Text}", e);
        }

        Answer();
    }

    private void Answer()
    {
        if (Running is { } request && !WaitsForStandby)
        {
            if (request.Error is ServerException error)
            {
                AfterError(error);
            }

            (Running, LastUsed, request.EndsInTransaction) = (null, server.Clock.Now, IsInBlock);
            int answer = ++_answers;
            if (IdleTimeout is { } timeout && HasTransaction)
            {
                server.Clock.Schedule(timeout, () => TerminateIf(answer == _answers && Running is null));
            }

            request.Answered();
        }
    }

    private void TerminateIf(bool isIdle)
    {
        if (isIdle)
        {
            Terminate();
        }
    }

    private void BeginLockWait(Transaction holder)
    {
        (WaitsFor, int wait) = (holder, ++_waits);
        Transaction? next = holder;
        while (next is not null && next != _transaction)
        {
            next = next.Session?.WaitsFor;
        }

        if (next is not null)
        {
            EndLockWait(ErrorCode.Deadlock);
        }
        else if (LockTimeout is { } timeout)
        {
            server.Clock.Schedule(timeout, () => _ = wait == _waits && EndLockWait(ErrorCode.LockTimeout));
        }
    }

    private bool EndLockWait(ErrorCode code)
    {
        if (WaitsFor is null)
        {
            return false;
        }

        (WaitsFor, Running!.Error) = (null, Error(code));
        Answer();
        return true;
    }

    private List<Query> Compile(string sql)
    {
        lock (Compiled)
        {
            if (Compiled.Count > CachedMax)
            {
                Compiled.Clear();
            }

            return Compiled.GetValueOrDefault((server.IsPostgreSql, sql))
                ?? (Compiled[(server.IsPostgreSql, sql)] = Tokens.Split(Simplify(sql)).ConvertAll(CompileOne));
        }
    }

    protected Query CompileOne(Tokens tokens)
    {
        if (CompileCommand(tokens) is { } command)
        {
            return command;
        }

        Query query = new QueryParser(tokens).Parse();
        return tokens.Current.Kind != TokenKind.End
            ? throw new NotSupportedException($"The statement continues with '{tokens.Current.Text}'.")
            : s =>
            {
                s.Session.BeforeQuery();
                return query(s);
            };
    }

    /// <summary>Compiles SAVEPOINT, RELEASE and ROLLBACK TO.</summary>
    protected static Query? CompileSavepoint(Tokens tokens)
    {
        bool sets = tokens.Take("savepoint"), undoes = tokens.Take("rollback", "to");
        if (!sets && !undoes && !tokens.Take("release"))
        {
            return null;
        }

        string name = tokens.Rest()[^1].Text;
        return s =>
        {
            s.Session.Savepoint(name, sets, undoes);
            return Relation.None;
        };
    }

    protected virtual void Savepoint(string name, bool sets, bool undoes)
    {
        if (sets)
        {
            Transaction.Savepoints[name] = Transaction.Mark;
        }
        else if (!Transaction.Savepoints.TryGetValue(name, out int mark))
        {
            throw Error(ErrorCode.NoSavepoint);
        }
        else if (undoes)
        {
            Transaction.RollbackTo(mark);
            server.WakeWaitersOf(Transaction);
        }
    }
}
