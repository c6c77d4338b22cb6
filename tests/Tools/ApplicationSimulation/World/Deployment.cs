using Ccr.ApplicationSimulation.Driver;
using Ccr.ApplicationSimulation.Network;
using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.Servers;
using Ccr.ApplicationSimulation.Services;
using Microsoft.Extensions.Logging;

namespace Ccr.ApplicationSimulation.World;

/// <summary>The replicas and the servers of one seed. A supervisor replaces the replicas that end.</summary>
internal sealed class Deployment : IServerClock
{
    /// <summary>A store's problem, a standalone branch that stays, and held messages.</summary>
    private static readonly int[] CallsForOperator = [50, 1501, 1605];

    private readonly Dictionary<Server, long> _hangsUntilUs = [];
    private readonly List<Replica> _replicas = [];
    private readonly Dictionary<ApplicationPlan, int> _sizes;
    private bool _hasChangedHistory, _hasCalledOperator;

    public Deployment(int seed, bool hasServices, bool isWritten)
    {
        (Scheduler, Random) = (new Scheduler(seed), new Random(seed));
        (Plan, Transcript) = (Plan.Draw(seed, Random, hasServices), new Transcript(Scheduler, isWritten));
        (Ledger, Faults) = (new Ledger(Scheduler.Fail), new Faults(this));
        Promotions = Plan.Promotion is { } promotion ? new Promotions(this, promotion) : null;
        Failovers = Plan.Replication == Replication.Lagging ? new AsynchronousFailovers(this) : null;
        Leaving = Plan.Replication == Replication.Leaving ? new LeavingStandbys(this) : null;
        Servers = [.. Plan.Databases.Select(CreateServer)];
        _sizes = Plan.Applications.ToDictionary(one => one, one => one.Replicas);
        Switchboard.Instance = Network = new Switchboard(Scheduler, Random)
        {
            ReusesPorts = Plan.Services is { ReusesPorts: true },
            Sending = new ConnectionFaults(this).AtMessage,
        };
        CallTraps = Plan.Services is { Trap: not CallTrap.None } ? new CallTraps(this) : null;
        Balancer = hasServices ? new Balancer(this) : null;
    }

    public Scheduler Scheduler { get; }

    public Random Random { get; }

    public Plan Plan { get; }

    public Transcript Transcript { get; }

    public Ledger Ledger { get; }

    public Faults Faults { get; }

    public Promotions? Promotions { get; }

    public AsynchronousFailovers? Failovers { get; }

    public LeavingStandbys? Leaving { get; }

    public CallTraps? CallTraps { get; }

    /// <summary>In the order of the plan's databases. A clone comes last.</summary>
    public List<Server> Servers { get; }

    public List<Replica> Replicas => _replicas.FindAll(one => !one.Process.IsDead && !one.IsStaging);

    public bool HasLostProcess => _replicas.Exists(one => one is { HasStarted: true, Process.IsDead: true });

    public Switchboard Network { get; }

    public Balancer? Balancer { get; }

    public Broker Broker => field ??= new Broker(this);

    public Payments Payments => field ??= new Payments(this);

    public Receipts Receipts => field ??= new Receipts(this);

    public bool HasFaults { get; set; }

    public bool TakesCalls { get; set; } = true;

    public bool IsStoreAway { get; set; }

    /// <summary>After a failover, a restore or a clone, Ccr may leave a branch to a person, if it says so.</summary>
    public bool NeedsOperator => _hasChangedHistory && _hasCalledOperator;

    DateTime IServerClock.Now => Scheduler.Date;

    public static Task PauseAsync(long us) => SimulatedTime.Pause(TimeSpan.FromMicroseconds(us));

    public Server ServerOf(DatabasePlan database) => Servers[Plan.Databases.IndexOf(database)];

    public void After(long us, Action act) => Scheduler.Post(null, us, act);

    void IServerClock.Schedule(TimeSpan delay, Action act) => After((long)delay.TotalMicroseconds, act);

    /// <summary>An application that has no running replica, or null.</summary>
    public ApplicationPlan? Absent => Plan.Applications.Find(one => !ReplicasOf(one).Exists(replica => replica.IsIdle));

    public List<Replica> ReplicasOf(ApplicationPlan application) =>
        Replicas.FindAll(one => one.Application == application);

    public void Supervise(ApplicationPlan application)
    {
        (List<Replica> running, int size) = (ReplicasOf(application), _sizes[application]);
        if (running.Count(one => !one.Process.IsFrozen) < size && running.Count <= size)
        {
            Start(application);
        }

        After(Random.Seconds(0.1, StartsOf(application) < size ? 0.5 : 6), () => Supervise(application));
    }

    /// <summary>Sets how many replicas the supervisor keeps running, and stops the others.</summary>
    public void Scale(ApplicationPlan application, int size) =>
        ReplicasOf(application).Skip(_sizes[application] = size).ToList().ForEach(one => one.Stop());

    public Replica Start(ApplicationPlan application, Server? clone = null)
    {
        string name = $"{(Plan.Services is null ? "replica" : application.Name)}{StartsOf(application) + 1}";
        _replicas.Add(new Replica(this, application, name, clone));
        return _replicas[^1];
    }

    /// <param name="replica">It stops at once, and its connections stay open.</param>
    /// <param name="forUs">Null: until the script thaws it.</param>
    public void Freeze(Replica replica, long? forUs)
    {
        replica.Process.IsFrozen = true;
        if (forUs is not null || Replicas.Count(one => one.Process.IsFrozen) > 1)
        {
            After(forUs ?? 0, () => Scheduler.Thaw(replica.Process));
        }
    }

    public void Hang(Server server, long forUs) =>
        _hangsUntilUs[server] = Math.Max(HangsUntilUs(server), Scheduler.NowUs + forUs);

    public long HangsUntilUs(Server server) => _hangsUntilUs.GetValueOrDefault(server);

    public void ChangesHistory(Server server, string how)
    {
        _hasChangedHistory = true;
        Transcript.Event(server.Host, how);
    }

    public void Logged(Replica replica, EventId id, string text)
    {
        _hasCalledOperator |= !replica.IsStaging && CallsForOperator.Contains(id.Id);
        Promotions?.Logged(id.Id);
        Failovers?.Logged(id.Id);
        Transcript.Count($"log event {id.Id} {id.Name}");
        Transcript.Explain(replica.Name, $"# {id.Id} {text}");
        (id.Id == LossCheck.HeuristicDamage ? Leaving : null)?.Check.Damaged(text);
    }

    public void Sent(Replica replica, Link link, Request request)
    {
        Transcript.Write(replica.Name, $"{link.Server.Host}/{link.Session?.Id} {request.Text}");
        Transcript.Count("statements");
        if (request.Text.Contains("PREPARE", StringComparison.Ordinal)
            && request.Text.Contains("shop-r0", StringComparison.Ordinal))
        {
            Transcript.Count("statements for standalone branches");
        }

        if (CallTraps.IsOfCall(request.Text))
        {
            bool isStore = request.Text.Contains("/s20'", StringComparison.Ordinal);
            Transcript.Count($"statements for branches that a caller decides {(isStore ? "in" : "outside")} its store");
        }
    }

    private int StartsOf(ApplicationPlan application) => _replicas.Count(one => one.Application == application);

    private Server CreateServer(DatabasePlan database, int index)
    {
        Server server = new(database.Name, database.Name, database.IsPostgreSql, this)
        {
            SystemId = 7_000 + index,
            ShowsLocks = Plan.Services is { HasWaits: true },
            HasStandby = database.IsPostgreSql && (Plan.Scenario == Scenario.Failover || Plan.Promotion is not null),
            HasSecondStandby = Plan.Promotion is Promotion.DeclaredStandby or Promotion.LaggingStandby,
        };
        Session session = server.Connect("setup");
        session.Execute(new Request(
            "CREATE TABLE effects (attempt bigint PRIMARY KEY); "
            + "CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts VALUES (1, 0)",
            new Dictionary<string, object?>()));
        session.Terminate();
        Failovers?.Follow(server);
        Leaving?.Create(server);
        return server;
    }
}
