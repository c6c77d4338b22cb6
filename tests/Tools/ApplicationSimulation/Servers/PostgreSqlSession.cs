using Ccr.ApplicationSimulation.Sql;

namespace Ccr.ApplicationSimulation.Servers;

/// <summary>PostgreSQL's transaction blocks, prepared transactions and settings.</summary>
internal sealed class PostgreSqlSession(Server server) : Session(server)
{
    private readonly Dictionary<string, string> _settings = [], _localSettings = [];
    private readonly Dictionary<string, KeyValuePair<string, string>[]> _settingsAtSavepoints = [];
    private bool _hasFailed;

    protected override TimeSpan? LockTimeout => TimeSetting("lock_timeout") ?? TimeSetting("statement_timeout");

    protected override TimeSpan? IdleTimeout => TimeSetting("idle_in_transaction_session_timeout");

    public override ServerException Error(ErrorCode code) => new($"{code}", code switch
    {
        ErrorCode.DuplicateKey => "23505",
        ErrorCode.NullValue => "23502",
        ErrorCode.NoTable => "42P01",
        ErrorCode.NoSavepoint => "3B001",
        ErrorCode.LockTimeout => "55P03",
        ErrorCode.Deadlock => "40P01",
        ErrorCode.Cancelled => "57014",
        _ => "42501",
    });

    public override object? Setting(string name) =>
        _localSettings.GetValueOrDefault(name) ?? _settings.GetValueOrDefault(name)
        ?? PostgreSqlCatalog.Setting(Server, name);

    /// <summary>A null value restores the default.</summary>
    public string? Set(string name, string? value, bool isLocal) =>
        (isLocal ? _localSettings : _settings)[name] = value ?? PostgreSqlCatalog.Setting(Server, name);

    public override object? Call(string function, object?[] arguments)
    {
        if (function == "pg_logical_emit_message")
        {
            AssignId();
            return null;
        }

        return function == "pg_export_snapshot" ? ExportSnapshot() : PostgreSqlCatalog.Call(this, function, arguments);
    }

    public override Relation? View(string name) =>
        name == "lock_waits" ? PostgreSqlLocks.Waits(this)
        : name == "rewritten_tables"
            ? Relation.Of("name", Transaction.ReadTables.Where(one => one.Value).Select(one => new[] { one.Key.Name }))
        : PostgreSqlCatalog.View(Server, name);

    public override void Reset()
    {
        base.Reset();
        _hasFailed = false;
        _settings.Clear();
        _localSettings.Clear();
    }

    protected override string Simplify(string sql) => PostgreSqlCatalog.Simplify(sql);

    protected override Query? CompileCommand(Tokens tokens)
    {
        if (CompileSavepoint(tokens) is { } savepoint)
        {
            return savepoint;
        }

        if (tokens.Take("show") && tokens.Next().Text is var shown)
        {
            return s => Relation.Of(shown, [[s.Session.Setting(shown)]]);
        }

        Action<PostgreSqlSession>? command = CompileAction(tokens);
        return command is null ? null : s =>
        {
            command((PostgreSqlSession)s.Session);
            return Relation.None;
        };
    }

    protected override void BeforeQuery()
    {
        if (_hasFailed)
        {
            throw new ServerException("25P02: current transaction is aborted", "25P02");
        }

        if (HasTransaction && Transaction is { IsRepeatable: true, Snapshot: null })
        {
            TakeSnapshot();
        }
    }

    protected override void Savepoint(string name, bool sets, bool undoes)
    {
        _hasFailed &= !(undoes && Transaction.Savepoints.ContainsKey(name));
        if (_hasFailed)
        {
            BeforeQuery();
        }

        base.Savepoint(
            IsInBlock ? name : throw new ServerException("25P01: not in a transaction block", "25P01"), sets, undoes);
        if (sets)
        {
            _settingsAtSavepoints[name] = [.. _localSettings];
        }
        else if (undoes)
        {
            _localSettings.Clear();
            Array.ForEach(_settingsAtSavepoints[name], one => _localSettings[one.Key] = one.Value);
        }
    }

    /// <summary>The statements of a request outside a block are one transaction.</summary>
    protected override void AfterStatement(bool isLast)
    {
        if (isLast && !IsInBlock && !WaitsForStandby)
        {
            Commit();
        }
    }

    protected override void AfterError(ServerException error)
    {
        _hasFailed = IsInBlock;
        if (!IsInBlock)
        {
            Rollback();
        }
    }

    private TimeSpan? TimeSetting(string name) =>
        Setting(name) is string { Length: > 1 } limit ? Values.Interval(limit) : null;

    private static Action<PostgreSqlSession>? CompileAction(Tokens tokens)
    {
        string first = tokens.Current.Text;
        if (tokens.Take("prepare", "transaction") || tokens.Take(first, "prepared"))
        {
            string branch = tokens.Next().Text;
            return first == "prepare" ? s => s.Prepare(branch) : s => s.Finish(branch, commits: first == "commit");
        }

        int start = tokens.Position;
        string[] words = [.. tokens.Rest().Select(one => one.Text)];
        tokens.Position = start;
        return first switch
        {
            "begin" => s => s.Begin(isRepeatable: words.Contains("repeatable") && words.Contains("only")),
            "lock" => s => s.LockTables(
                words.Skip(2).TakeWhile(word => word != "in").Where(word => word != ","), !words.Contains("exclusive")),
            "rollback" when words.Contains("chain") => s => s.RollbackAndChain(),
            "commit" => s => s.Commit(),
            "rollback" => s => s.Rollback(),
            "set" when words is [_, "transaction", "snapshot", string id] => s => s.ImportSnapshot(id),
            "set" when tokens.Rest() is [_, .., var key, { Text: "=" }, var value] all =>
                s => s.Set(key.Text, value.Text, isLocal: all[1].Text == "local"),
            "set" => (_ => { }),
            _ => null,
        };
    }

    private void Begin(bool isRepeatable) => (IsInBlock, Transaction.IsRepeatable) = (true, isRepeatable);

    private string ExportSnapshot()
    {
        string id = $"{Id}-{Server.Clock.Now.Ticks}";
        Transaction.Exported[id] = CopyTables();
        return id;
    }

    /// <summary>An exported snapshot lasts as long as its transaction.</summary>
    private void ImportSnapshot(string id) => Transaction.Snapshot = Server.Sessions.Where(one => one.HasTransaction)
        .Select(one => one.Transaction.Exported.GetValueOrDefault(id)).FirstOrDefault(found => found is not null)
        ?? throw new ServerException("22023: invalid snapshot identifier", "22023");

    private void RollbackAndChain()
    {
        bool isRepeatable = Transaction.IsRepeatable;
        Rollback();
        Begin(isRepeatable);
    }

    /// <summary>The COMMIT of a failed transaction rolls it back, and reports no error.</summary>
    private void Commit()
    {
        if (_hasFailed || !HasTransaction || Transaction.Id == 0)
        {
            Rollback();
        }
        else if (Setting("synchronous_commit") is "off")
        {
            End(commits: true);
        }
        else
        {
            AfterStandby(() => End(commits: true));
        }

        _localSettings.Clear();
    }

    private void Rollback()
    {
        End(commits: false);
        _hasFailed = false;
        _localSettings.Clear();
    }

    /// <summary>Like COMMIT, it reports no error if the transaction has failed, or if there is none.</summary>
    private void Prepare(string name)
    {
        bool isTaken = Server.Storage.Prepared.Exists(one => one.Name == name);
        if (_hasFailed || !IsInBlock || isTaken || Running!.MeetsConflict)
        {
            ServerException? error = _hasFailed || !IsInBlock ? null
                : isTaken ? new($"42710: transaction identifier \"{name}\" is already in use", "42710")
                : new("40001: could not serialize access", "40001");
            Rollback();
            _ = error is null ? 0 : throw error;
            return;
        }

        AssignId();
        Transaction prepared = Detach()!;
        (prepared.Name, prepared.PreparedAt, prepared.Session) = (name, Server.Clock.Now, this);
        Server.Storage.Prepared.Add(prepared);
        _localSettings.Clear();
        AfterStandby(() => prepared.Session = null);
    }

    /// <summary>A prepared transaction stays listed, and is busy, while its end waits for the standby.</summary>
    private void Finish(string name, bool commits)
    {
        Transaction? prepared = Server.Storage.Prepared.Find(one => one.Name == name);
        if (IsInBlock || prepared is not { Session: null })
        {
            throw IsInBlock ? new ServerException("25001: cannot run inside a transaction block", "25001")
                : prepared is null ? new ServerException("42704: prepared transaction does not exist", "42704")
                : new ServerException("55000: prepared transaction is busy", "55000");
        }

        prepared.Session = this;
        AfterStandby(() => Server.End(prepared, commits));
    }
}
