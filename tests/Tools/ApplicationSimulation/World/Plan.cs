using Ccr.ApplicationSimulation.Services;

namespace Ccr.ApplicationSimulation.World;

internal enum DatabaseRole
{
    TwoPhase,

    /// <summary>Added with AddOnePhasePostgreSql.</summary>
    OnePhase,

    /// <summary>Added with AddDatabase, as SQLite and SQL Server are.</summary>
    Generic,
}

/// <summary>The event that a seed has besides its ordinary faults.</summary>
internal enum Scenario
{
    Ordinary,

    /// <summary>The store's server is away for most of the run.</summary>
    StoreOutage,

    /// <summary>Synchronous standbys stall, and take over.</summary>
    Failover,

    /// <summary>All replicas die, and a database is restored from an older dump.</summary>
    Restore,

    /// <summary>A staging replica runs on a clone of one database, and on the originals of the others.</summary>
    Clone,

    /// <summary>Branches stay prepared for long, while their decisions become old enough for deletion.</summary>
    OldDecisions,
}

internal sealed record DatabasePlan(string Name, bool IsPostgreSql, DatabaseRole Role = DatabaseRole.TwoPhase)
{
    /// <summary>The application finds it by a callback.</summary>
    public bool IsTenant { get; init; }

    public override string ToString() =>
        $"{Name} ({(IsPostgreSql ? "PostgreSQL" : "MariaDB")}, {(IsTenant ? "a tenant" : Role)})";
}

/// <summary>An application, and the services that it calls. Its first database holds its log.</summary>
internal sealed record ApplicationPlan(
    string Name, List<DatabasePlan> Databases, string? Outbox, int Replicas, string[] Calls)
{
    public override string ToString() =>
        $"{Replicas} {Name} on {string.Join('+', Databases.Select(one => one.IsPostgreSql ? "PostgreSQL" : "MariaDB"))}"
        + (Outbox is null ? "" : " with an outbox");
}

/// <summary>The applications and the kinds of faults that a seed draws.</summary>
internal sealed class Plan
{
    /// <summary>Only one in so many seeds may have jobs, because the polls of their queue are costly.</summary>
    private const int JobSeeds = 8, ServiceJobSeeds = 16, FirstJobSeed = 5;

    private Plan(Random random, ServicePlan services)
    {
        (Services, Applications, HasReaders) = (services, services.Applications, services.HasReaders);
        Databases = [.. Applications.SelectMany(one => one.Databases)];
        (StatementFaults, Faults) = (services.StatementFaults, DrawFaults(random));
        bool failsOver = StatementFaults > 0 && random.Chance(services.IsPair ? 0.5 : 0.2);
        Scenario = failsOver ? Scenario.Failover : Scenario.Ordinary;
        Replication = services.Scenario == ServiceScenario.LeavingStandbys ? World.Replication.Leaving
            : services.Scenario == ServiceScenario.LaggingStandbys ? World.Replication.Lagging
            : null;
        HasAgingDecisions = Replication == World.Replication.Lagging;
        AwaitsCleanup = services is { IsPair: true, Scenario: ServiceScenario.Links or ServiceScenario.Blackout };
    }

    private Plan(Random random, Promotion promotion)
    {
        (Promotion, Databases, Faults) = (promotion, [new("orders", true), new("stock", true)], []);
        Applications = [new("shop", Databases, null, random.Next(1, 4), [])];
        DecidesInLog = random.Chance(0.25);
    }

    private Plan(Random random, Replication replication)
    {
        (Replication, Databases, Faults) = (replication, [new("orders", true), new("stock", true)], []);
        if (replication == World.Replication.Leaving && random.Chance(0.4))
        {
            Databases.RemoveRange(1, random.Next(2));
            Databases.Add(new("acme", true) { IsTenant = true });
        }

        Outbox = replication == World.Replication.Lagging && random.Chance(0.5) ? random.Pick(Databases).Name : null;
        Applications = [new("shop", Databases, Outbox, random.Next(1, 4), [])];
        DecidesInLog = random.Chance(0.4);
        HasAgingDecisions = replication == World.Replication.Lagging && !DecidesInLog && Outbox is null;
    }

    private Plan(Random random)
    {
        Scenario = random.Pick(Enum.GetValues<Scenario>());
        double postgreSql = Scenario == Scenario.Failover ? 0.8 : 0.55;
        Databases = [new("orders", random.Chance(postgreSql)), new("stock", random.Chance(postgreSql))];
        HasLongOutage = Scenario == Scenario.StoreOutage || (Scenario != Scenario.Ordinary && random.Chance(0.35));
        DecidesInLog = !HasLongOutage && random.Chance(0.25);
        if (!DecidesInLog && random.Chance(0.3) && random.Chance(0.4) is var isPostgreSql)
        {
            Databases.Add(new("legacy", isPostgreSql, isPostgreSql ? DatabaseRole.OnePhase : DatabaseRole.Generic));
        }
        else if (HasLongOutage || random.Chance(0.4))
        {
            Databases.Add(new("audit", random.Chance(postgreSql)));
        }

        Outbox = Scenario != Scenario.Restore && random.Chance(0.45) ? random.Pick(TwoPhase).Name : null;
        Applications = [new("shop", Databases, Outbox, random.Next(1, 4), [])];
        StatementFaults = random.Pick([0.02, 0.05, 0.12]);
        Faults = DrawFaults(random);
        AwaitsCleanup = Scenario is Scenario.Ordinary or Scenario.StoreOutage && random.Chance(0.15);
        Trap = random.Pick([.. Enum.GetValues<Trap>().Where(Allows), Trap.None]);
        HasConcurrentCalls = Outbox is not null && random.Chance(0.5);
        HasReaders = Trap == Trap.None && Scenario is Scenario.Ordinary or Scenario.StoreOutage or Scenario.Failover
            && !HasGeneric && random.Chance(0.5);
    }

    public Scenario Scenario { get; }

    /// <summary>Null unless the seed's only faults are promotions in the middle of a commit.</summary>
    public Promotion? Promotion { get; }

    /// <summary>Null unless the servers have asynchronous standbys, which are promoted.</summary>
    public Replication? Replication { get; }

    /// <summary>The date jumps at each second phase.</summary>
    public bool HasAgingDecisions { get; }

    public List<DatabasePlan> Databases { get; }

    public List<DatabasePlan> TwoPhase => Databases.FindAll(one => one.Role == DatabaseRole.TwoPhase);

    /// <summary>Ccr cannot end the sessions of such a database, so no process may keep one open for good.</summary>
    public bool HasGeneric => Databases.Exists(one => one.Role == DatabaseRole.Generic);

    public bool HasLongOutage { get; }

    public bool DecidesInLog { get; }

    public string? Outbox { get; }

    public bool HasConcurrentCalls { get; }

    /// <summary>The applications with an outbox also make compensated calls, and have local handlers.</summary>
    public bool HasJobs { get; private set; }

    /// <summary>Each replica also calls ReadAsync.</summary>
    public bool HasReaders { get; }

    public List<ApplicationPlan> Applications { get; }

    /// <summary>Null if the seed has one application, without services.</summary>
    public ServicePlan? Services { get; }

    /// <summary>The probability of a fault at a statement that prepares, decides or commits.</summary>
    public double StatementFaults { get; }

    /// <summary>Each seed leaves some kinds out, so that the others can take their full effect.</summary>
    public Fault[] Faults { get; }

    /// <summary>The run goes on until all commit decisions are deleted.</summary>
    public bool AwaitsCleanup { get; }

    public Trap Trap { get; }

    public override string ToString() => Description + (HasJobs ? "; with jobs" : "");

    public static Plan Draw(int seed, Random random, bool hasServices)
    {
        Plan plan = hasServices ? new Plan(random, new ServicePlan(seed, random))
            : seed % 13 == 0 ? new Plan(random, Enum.GetValues<Promotion>()[seed / 13 % 4])
            : seed % 13 == 6 ? new Plan(random, Enum.GetValues<Replication>()[seed / 13 % 2])
            : new Plan(random);
        plan.HasJobs = seed % (hasServices ? ServiceJobSeeds : JobSeeds) == FirstJobSeed
            && plan.Services is not { IsRace: true } && plan.Applications.Exists(one => one.Outbox is not null);
        return plan;
    }

    private string Description =>
        Services is not null ? $"{Services}{(Scenario == Scenario.Failover ? "; Failover" : "")}" :
        (Replication is not null ? $"{Replication} standbys" : Promotion is null ? $"{Scenario}"
            : $"Promotion of {Promotion}")
        + $"{(HasLongOutage ? " with a long outage" : "")}: {Applications[0].Replicas} replicas, "
        + $"{string.Join(", ", Databases)}; {(DecidesInLog ? "the log decides" : "databases decide")}; "
        + (Outbox is null ? "no outbox" : $"with an outbox: {Outbox}") + (AwaitsCleanup ? "; awaits cleanup" : "")
        + (HasConcurrentCalls ? "; concurrent calls" : "") + (Trap == Trap.None ? "" : $"; trap {Trap}")
        + (HasReaders ? "; with readers" : "");

    /// <summary>True if the plan's description has each of the texts that commas separate.</summary>
    public bool Matches(string texts) => ToString() is var plan
        && texts.Split(',', StringSplitOptions.TrimEntries).All(text => plan.Contains(text, StringComparison.Ordinal));

    private static Fault[] DrawFaults(Random random) =>
        [.. Enum.GetValues<Fault>().Where(_ => random.Chance(0.6)).DefaultIfEmpty(Fault.Kill)];

    private bool Allows(Trap trap) => trap switch
    {
        Trap.SilentParticipant => Scenario == Scenario.OldDecisions && !DecidesInLog && !HasLongOutage,
        Trap.SlowScans => Scenario is Scenario.Clone or Scenario.Failover && !HasLongOutage && Outbox is not null,
        Trap.LostLogReply => Scenario == Scenario.Ordinary && DecidesInLog,
        Trap.LatePrepare or Trap.FrozenReader => Scenario == Scenario.Ordinary && !DecidesInLog && !HasGeneric,
        Trap.SecondFreeze => Scenario == Scenario.StoreOutage && !HasGeneric,
        _ => true,
    };
}

internal static class Chances
{
    public static bool Chance(this Random random, double probability) => random.NextDouble() < probability;

    public static T Pick<T>(this Random random, IReadOnlyList<T> items) => items[random.Next(items.Count)];

    /// <summary>A time between two numbers of seconds, in microseconds.</summary>
    public static long Seconds(this Random random, double least, double most) =>
        (long)((least + (random.NextDouble() * (most - least))) * 1e6);
}
