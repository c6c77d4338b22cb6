namespace Ccr.ApplicationSimulation.Servers;

/// <summary>What servers need from their surroundings.</summary>
internal interface IServerClock
{
    DateTime Now { get; }

    void Schedule(TimeSpan delay, Action act);
}

/// <summary>A PostgreSQL or MariaDB server with one database, in memory. One thread uses it at a time.</summary>
internal sealed class Server(string host, string database, bool isPostgreSql, IServerClock clock)
{
    private int _lastSession = 100;
    private long _lastObject = 16_384;
    private Storage? _standby;

    public string Host => host;

    public string Database => database;

    public bool IsPostgreSql => isPostgreSql;

    public IServerClock Clock => clock;

    public Storage Storage { get; private set; } = new();

    public List<Session> Sessions { get; } = [];

    public long SessionsOpened => _lastSession;

    /// <summary>MariaDB's count of each kind of XA statement.</summary>
    public Dictionary<string, long> XaCounts { get; } = new() { ["prepare"] = 0, ["commit"] = 0 };

    /// <summary>PostgreSQL's system identifier, or MariaDB's server ID. Copies share it.</summary>
    public long SystemId { get; init; } = 1;

    /// <summary>True if PostgreSQL lets Ccr read its lock waits.</summary>
    public bool ShowsLocks { get; init; }

    public string Machine { get; private set; } = $"{host}-1";

    public int Port { get; private init; } = 5432;

    public int Timeline { get; private set; } = 1;

    public DateTime Started { get; private set; } = clock.Now.AddHours(-1);

    /// <summary>When it last recovered from a crash, or was initialized.</summary>
    public DateTime Recovered { get; private set; } = clock.Now.AddHours(-1);

    public bool IsDown { get; private set; }

    /// <summary>It has a synchronous standby. Only PostgreSQL's are modelled.</summary>
    public bool HasStandby { get; init; }

    /// <summary>It has another standby, for which no commit waits.</summary>
    public bool HasSecondStandby { get; init; }

    /// <summary>Its asynchronous standby, if it has no synchronous one.</summary>
    public AsynchronousStandby? Follower { get; set; }

    /// <summary>It has the replication slot of a standby that never connects.</summary>
    public bool HasIdleSlot { get; set; }

    /// <summary>The number of connected standbys.</summary>
    public int Standbys => HasSecondStandby ? 2 : HasStandby || Follower is { IsConnected: true } ? 1 : 0;

    /// <summary>The end of the WAL that the synchronous standby has.</summary>
    public long Replicated => (_standby ?? Storage).Position;

    /// <summary>Where its last recovery has ended, or null.</summary>
    public long? Replayed { get; private set; }

    /// <summary>The standby receives nothing, so commits wait.</summary>
    public bool IsStandbyStalled => _standby is not null;

    /// <summary>The files of a standby that may be behind, or null.</summary>
    public Storage? StandbyFiles => Follower?.Received ?? _standby;

    /// <summary>The transaction that has locked a table against writers, or null.</summary>
    public Transaction? Pause => Storage.Tables[Storage.Locks].Rows.Values
        .FirstOrDefault(row => row.Owner is not null && row.Key.StartsWith(Storage.Share, StringComparison.Ordinal))
            ?.Owner;

    public long NewObjectNumber() => ++_lastObject;

    public Session Connect(string application)
    {
        Session session = isPostgreSql ? new PostgreSqlSession(this) : new MariaDbSession(this);
        (session.Id, session.Application) = (++_lastSession, application);
        Sessions.Add(session);
        return session;
    }

    public void End(Transaction transaction, bool commits)
    {
        transaction.End(commits);
        Storage.Prepared.Remove(transaction);
        _ = commits && transaction.Id != 0 && Storage.CommittedIds.Add(transaction.Id);
        WakeWaitersOf(transaction);
    }

    public void WakeWaitersOf(Transaction transaction)
    {
        foreach (Session waiting in Sessions.FindAll(one => one.WaitsFor == transaction))
        {
            clock.Schedule(TimeSpan.Zero, () => waiting.Retry(transaction));
        }
    }

    /// <summary>A commit that waits for the standby is on the disk, and is visible after the restart.</summary>
    public void Crash()
    {
        Sessions.ToList().ForEach(session => session.Terminate(isCrash: true));
        (Storage, IsDown) = (Storage.Copy(), true);
    }

    public void Start()
    {
        if (IsDown)
        {
            (IsDown, Started, Recovered, Replayed) = (false, clock.Now, clock.Now, Storage.Position);
        }
    }

    /// <summary>It starts without recovery, as after a clean stop.</summary>
    public void Restart()
    {
        Crash();
        (IsDown, Started, Replayed) = (false, clock.Now, null);
    }

    public void StallStandby() => _standby ??= Storage.Copy();

    public void ResumeStandby()
    {
        _standby = null;
        Sessions.ToList().ForEach(session => session.EndStandbyWait());
    }

    /// <summary>The standby takes the server's address, with what it has received. It has a standby again.</summary>
    /// <param name="promoted">The files of another standby, or of a backup, that is promoted instead.</param>
    public void FailOver(Storage? promoted = null)
    {
        Crash();
        (Storage, _standby) = (promoted ?? _standby ?? Storage, null);
        Machine = $"{host}-{++Timeline}";
        Start();
    }

    /// <summary>Replaces all tables with those of a dump. They are new objects, and nothing is prepared.</summary>
    public void Restore(Storage dump)
    {
        Crash();
        Storage restored = dump.Copy();
        restored.Prepared.ToList().ForEach(one => one.End(commits: false));
        Storage.Prepared.Clear();
        Storage.Tables.Clear();
        foreach (Table table in restored.Tables.Values)
        {
            (table.Number, table.Created, Storage.Tables[table.Name]) = (NewObjectNumber(), clock.Now, table);
        }

        Start();
    }

    /// <summary>A server that shows other files, for a check.</summary>
    public Server With(Storage files) => new(host, database, isPostgreSql, clock) { Storage = files };

    /// <summary>Starts a copy of its files on another machine.</summary>
    public Server Clone(string address, int port = 5432) => new(address, database, isPostgreSql, clock)
    {
        Storage = Storage.Copy(),
        SystemId = SystemId,
        Timeline = Timeline,
        Port = port,
        Started = clock.Now,
        Recovered = clock.Now,
        _lastObject = _lastObject,
    };
}
