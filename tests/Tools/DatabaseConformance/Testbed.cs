using System.Collections.Concurrent;
using static Ccr.DatabaseConformance.Application;

namespace Ccr.DatabaseConformance;

/// <summary>The databases under test.</summary>
/// <param name="Kind">See <see cref="Engine.Of"/>.</param>
/// <param name="Tested">The connection string of the one-phase database.</param>
/// <param name="Partner">That of a PostgreSQL database that can prepare.</param>
internal sealed record Target(string Kind, string Tested, string Partner)
{
    /// <summary>Another database of the same SQL Server instance. Every transaction then changes it too.</summary>
    public string? Second { get; init; }

    /// <summary>Kills the server of the tested database, and starts it again.</summary>
    public Func<Task>? CrashServer { get; init; }
}

/// <summary>An application that reaches its databases through proxies, and direct access to check them.</summary>
internal sealed class Testbed : IDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, (Engine Engine, string Text)> _databases = [];
    private readonly Proxy _partnerProxy;
    private ApplicationProcess? _application;

    public Testbed(Target target)
    {
        (Target, Engine) = (target, Engine.Of(target.Kind));
        _databases[Partner] = (Engine.PostgreSql, target.Partner);
        _databases[Tested] = (Engine, target.Tested);
        if (target.Second is { } second)
        {
            _databases[Second] = Equals(Engine.AddressOf(second), Engine.AddressOf(target.Tested))
                ? (Engine, second)
                : throw new ArgumentException("The second database must be on the server of the first.");
        }

        Proxy = Engine.AddressOf(target.Tested) is { } server ? new Proxy(Tested, server, Steps) : null;
        _partnerProxy = new Proxy(Partner, Engine.PostgreSql.AddressOf(target.Partner)!, Steps);
    }

    public Target Target { get; }

    public Engine Engine { get; }

    public Steps Steps { get; } = new();

    /// <summary>In front of the tested database. Null if that has no server.</summary>
    public Proxy? Proxy { get; }

    /// <summary>The application's answers and warnings.</summary>
    public ConcurrentQueue<string> Log { get; } = new();

    /// <summary>The partner comes first, so its branch begins before Ccr knows who will decide.</summary>
    public string[] Databases => [.. _databases.Keys];

    public static string NewKey() => $"{Guid.NewGuid():N}";

    public static string Insert(string key) => $"INSERT INTO ccr_conformance (id) VALUES ('{key}')";

    public static void Require(bool condition, string otherwise)
    {
        if (!condition)
        {
            throw new InvalidOperationException(otherwise);
        }
    }

    public async Task CreateTablesAsync()
    {
        foreach (string database in Databases)
        {
            if (!await HasTableAsync(database))
            {
                await ExecuteAsync(database, "CREATE TABLE ccr_conformance (id CHAR(32) NOT NULL PRIMARY KEY)");
            }
        }
    }

    public async Task<bool> HasTableAsync(string database)
    {
        try
        {
            return !await HasAsync(database, NewKey());
        }
        catch (Exception e) when (e is DbException or IOException)
        {
            return false;
        }
    }

    public async Task<bool> HasAsync(string database, string key) =>
        await ExecuteAsync(database, $"SELECT COUNT(*) FROM ccr_conformance WHERE id = '{key}'") > 0;

    public async Task EnsureApplicationAsync()
    {
        if (_application is null)
        {
            _application = new ApplicationProcess(Steps, Log.Enqueue);
            string answer = await AskAsync(string.Join(
                '\n', Target.Kind, Engine.Through(Proxy, Target.Tested),
                Target.Second is null ? "" : Engine.Through(Proxy, Target.Second),
                Engine.PostgreSql.Through(_partnerProxy, Target.Partner)));
            Require(answer == Done, "The application did not start.");
        }
    }

    public void KillApplication() => Interlocked.Exchange(ref _application, null)?.Dispose();

    public Task<string> AskAsync(string line) => _application!.AskAsync(line);

    /// <summary>Inserts a new key in an open transaction. It retries, because faults leave broken pools.</summary>
    public async Task<string> WorkAsync(IEnumerable<string> databases)
    {
        string key = NewKey(), mark = $"/* {new string('x', Proxy.MarkBytes)} */";
        await EventuallyAsync("the application can work in all databases", async () =>
        {
            foreach (string database in databases)
            {
                // The first statement may make Ccr set the database up, on other connections.
                bool isOpen = await AskAsync($"{database} {Insert(key)}") == Done;
                (database == Partner ? _partnerProxy : Proxy)?.ClearMark();
                if (!isOpen || await AskAsync($"{database} {Insert(NewKey())} {mark}") != Done)
                {
                    await AskAsync("rollback");
                    return false;
                }
            }

            return true;
        });
        return key;
    }

    /// <summary>Waits for recovery. All databases, and the application's answer, must then agree.</summary>
    /// <returns>True if the transaction has committed.</returns>
    public async Task<bool> VerifyAsync(string key, string answer, IEnumerable<string> databases)
    {
        await EventuallyAsync("the partner's branch ends, and releases its locks", async () => 0 == await ExecuteAsync(
            Partner, "SELECT count(*) FROM pg_locks WHERE relation = 'ccr_conformance'::regclass "
            + "AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"));
        Dictionary<string, bool> stored = [];
        foreach (string database in databases)
        {
            stored[database] = await HasAsync(database, key);
        }

        Require(stored.Values.Distinct().Count() == 1, $"Not atomic: {key} is in {string.Join(", ", stored)}.");
        Require(
            answer == InDoubt || stored[Tested] == (answer == Done),
            $"The application was told '{answer}', but {key} is {(stored[Tested] ? "stored" : "missing")}.");
        return stored[Tested];
    }

    public static Task EventuallyAsync(string what, Func<Task<bool>> condition) => Until.TrueAsync(
        async () =>
        {
            bool holds = await condition();
            await (holds ? Task.CompletedTask : Task.Delay(TimeSpan.FromMilliseconds(200)));
            return holds;
        },
        () => what, Timeout);

    public void Dispose()
    {
        KillApplication();
        Proxy?.Dispose();
        _partnerProxy.Dispose();
    }

    private Task<int> ExecuteAsync(string database, string sql) =>
        _databases[database].Engine.ExecuteAsync(_databases[database].Text, sql);
}
