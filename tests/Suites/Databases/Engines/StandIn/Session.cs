using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Engines.Tests.StandIn;

/// <summary>The transaction, the locks and the settings of one connection.</summary>
internal sealed class Session(StandInServer server, Func<bool> isInterrupted)
{
    private readonly List<(Row Row, Dictionary<string, object?>? Before)> _undo = [];
    private readonly Dictionary<string, int> _savepoints = [];

    public StandInServer Server => server;

    public TdsReply Reply { get; set; } = new();

    public string Database { get; private set; } = "";

    public long Transaction { get; private set; }

    public int Depth { get; private set; }

    public bool IsDoomed { get; set; }

    public bool AbortsOnError { get; set; }

    public bool HasMars { get; set; }

    public int LockTimeoutMs { get; set; } = -1;

    /// <summary>A pooled session keeps it.</summary>
    public IsolationLevel Level { get; set; } = IsolationLevel.ReadCommitted;

    public void Reset(string database)
    {
        End(commits: false);
        (Database, AbortsOnError, LockTimeoutMs) = (database, false, -1);
    }

    public void Use(string database)
    {
        Database = server.IsAzure && database != Database
            ? throw new ServerException(40508, "USE cannot switch between databases.")
            : database;
        Reply.Database(database);
    }

    public void Begin()
    {
        if (Depth++ == 0)
        {
            Reply.Began(Transaction = ++server.LastTransaction);
        }
    }

    public void Commit()
    {
        if (Depth == 0 || IsDoomed)
        {
            throw new ServerException(IsDoomed ? 3930 : 3902, "There is no transaction that can commit.");
        }

        if (--Depth == 0)
        {
            End(commits: true);
        }
    }

    public void Save(string name) => _savepoints[name] = _undo.Count;

    public void Rollback(string? savepoint)
    {
        if (Depth == 0)
        {
            throw new ServerException(3903, "There is no transaction to roll back.");
        }

        if (string.IsNullOrEmpty(savepoint))
        {
            End(commits: false);
            return;
        }

        int kept = _savepoints.TryGetValue(savepoint, out int at) ? at : throw new ServerException(6401, savepoint);
        foreach ((Row row, Dictionary<string, object?>? before) in _undo.Skip(kept).Reverse())
        {
            row.Latest = before;
        }
    }

    public void End(bool commits)
    {
        foreach ((Row row, _) in _undo)
        {
            row.Committed = row.Latest = commits ? row.Latest : row.Committed;
            row.Owner = null;
        }

        if (Transaction != 0)
        {
            Reply.Ended(Transaction, commits);
        }

        _undo.Clear();
        _savepoints.Clear();
        (Transaction, Depth, IsDoomed) = (0, 0, false);
        Monitor.PulseAll(server.Tables);
    }

    /// <summary>A read does not wait, as with READ_COMMITTED_SNAPSHOT.</summary>
    public Dictionary<string, object?>? Read(Row row) =>
        row.Owner == this || Level == IsolationLevel.ReadUncommitted ? row.Latest : row.Committed;

    public void Write(Row row, Dictionary<string, object?>? values, bool isNew)
    {
        long since = Environment.TickCount64;
        while (row.Owner is not null && row.Owner != this)
        {
            if (isInterrupted())
            {
                throw new OperationCanceledException();
            }

            if (LockTimeoutMs >= 0 && Environment.TickCount64 - since > LockTimeoutMs)
            {
                throw new ServerException(1222, "The wait for a lock has timed out.");
            }

            Monitor.Wait(server.Tables, 20);
        }

        if (isNew && row.Latest is not null)
        {
            throw new ServerException(2627, "The key exists.");
        }

        _undo.Add((row, row.Latest));
        (row.Owner, row.Latest) = (this, values);
        if (Depth == 0)
        {
            End(commits: true);
        }
    }
}
