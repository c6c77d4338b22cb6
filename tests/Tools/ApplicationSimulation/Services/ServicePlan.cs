using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

internal enum ServiceScenario
{
    /// <summary>Faults of all kinds, while the numbers of replicas change.</summary>
    Mixed,

    /// <summary>Only the balancer has faults, and it has many.</summary>
    Gateway,

    /// <summary>Only the connections between replicas have faults.</summary>
    Links,

    /// <summary>All replicas of several applications die during a commit. Fewer may come back.</summary>
    Blackout,

    /// <summary>Replicas are replaced in an orderly way. No transaction may fail.</summary>
    Rolling,

    /// <summary>The balancer repeats and retries many requests. No transaction may fail.</summary>
    Repeats,

    /// <summary>New replicas run beside the old ones, and then get all requests. No transaction may fail.</summary>
    BlueGreen,

    /// <summary>The last service is too slow, or rejects all requests.</summary>
    Overload,

    /// <summary>Each application has one database, whose standby may leave and be promoted.</summary>
    LeavingStandbys,

    /// <summary>Only for a pair: the standbys are up to 300 ms behind, and are promoted during commits.</summary>
    LaggingStandbys,

    /// <summary>Only for a pair: the faults are those of a <see cref="CallTrap"/>.</summary>
    Trapped,

    /// <summary>A script: an overload rolls a transaction back while one of its calls begins.</summary>
    AbandonedBegin,

    /// <summary>A script: a service refuses a request before the caller learns of the overload behind that.</summary>
    LateReason,

    /// <summary>A script: two requests of a transaction meet in different branches at one service.</summary>
    TwoBranches,

    /// <summary>A script: calls of RunAsync that nobody awaits run before, during and after the commit.</summary>
    BackgroundRuns,

    /// <summary>Transactions lock rows of the applications in any order. All have to commit.</summary>
    LockCycles,

    /// <summary>They lock in one order, and keep the locks for seconds. No transaction may fail.</summary>
    LongWaits,

    /// <summary>They fill pools of two connections in any order. No transaction may fail.</summary>
    SmallPools,
}

internal enum Resilience
{
    None,
    Retries,
    Hedging,
}

/// <summary>The applications that call each other in a seed, and the faults of their network.</summary>
internal sealed class ServicePlan
{
    /// <summary>The scenarios of waits take turns in the seeds that are multiples of this.</summary>
    private const int WaitSeeds = 16;

    /// <summary>The scripts of races take turns in the seeds 24, 56, 88 and so on.</summary>
    private const int RaceSeeds = 32, FirstRaceSeed = 24;

    /// <summary>The seeds 20, 52, 84 and so on promote standbys.</summary>
    private const int StandbySeeds = 32, FirstStandbySeed = 20;

    /// <summary>The script of background tasks has seeds of its own, so that the others keep their turns.</summary>
    private const int BackgroundSeeds = 512, FirstBackgroundSeed = 93;

    /// <summary>The seeds 7, 15, 23 and so on have two applications, with one PostgreSQL database each.</summary>
    private const int PairSeeds = 8, FirstPairSeed = 7;

    /// <summary>These take turns in the seeds of pairs.</summary>
    private static readonly (ServiceScenario, CallTrap)[] s_ofPairs =
    [
        .. Enum.GetValues<CallTrap>()[1..].Select(trap => (ServiceScenario.Trapped, trap)),
        .. new[]
        {
            ServiceScenario.LaggingStandbys, ServiceScenario.LeavingStandbys, ServiceScenario.Mixed,
            ServiceScenario.Links, ServiceScenario.Blackout, ServiceScenario.Gateway, ServiceScenario.Rolling,
            ServiceScenario.Repeats, ServiceScenario.Mixed,
        }.Select(scenario => (scenario, CallTrap.None)),
        (ServiceScenario.Trapped, CallTrap.Crossing),
    ];

    public ServicePlan(int seed, Random random)
    {
        ServiceScenario[] all = Enum.GetValues<ServiceScenario>();
        ServiceScenario[] waits = all[(int)ServiceScenario.LockCycles..];
        ServiceScenario[] races = all[(int)ServiceScenario.AbandonedBegin..(int)ServiceScenario.BackgroundRuns];
        Scenario = seed % WaitSeeds == 0 ? waits[seed / WaitSeeds % waits.Length]
            : seed % RaceSeeds == FirstRaceSeed ? races[seed / RaceSeeds % races.Length]
            : seed % BackgroundSeeds == FirstBackgroundSeed ? ServiceScenario.BackgroundRuns
            : seed % StandbySeeds == FirstStandbySeed ? ServiceScenario.LeavingStandbys
            : random.Pick(
                [.. all[..(int)ServiceScenario.LeavingStandbys], ServiceScenario.Mixed, ServiceScenario.Gateway]);
        IsPair = seed % PairSeeds == FirstPairSeed;
        (Scenario, Trap) = IsPair ? s_ofPairs[seed / PairSeeds % s_ofPairs.Length] : (Scenario, CallTrap.None);
        bool hasStandbys = Scenario is ServiceScenario.LeavingStandbys or ServiceScenario.LaggingStandbys;
        HasOwnStore = IsPair && seed / PairSeeds % 2 == 1 && Scenario != ServiceScenario.LeavingStandbys;
        IsDiamond = (random.Chance(hasStandbys ? 0.2 : 0.5) || IsRace) && !IsPair;
        (HasReaders, AwaitsSlots) = (random.Chance(0.25) && !HasWaits && !IsRace && !IsPair, random.Chance(0.4));
        Applications = IsDiamond
            ? [Draw("shop", "billing", "depot"), Draw("billing", "bank"), Draw("depot", "bank"), Draw("bank")]
            : IsPair ? [WithStore(Draw("shop", "bank")), Draw("bank")]
            : [Draw("shop", "billing"), Draw("billing", "bank"), Draw("bank")];
        Resilience = HasWaits || IsRace ? Resilience.None : random.Pick(Enum.GetValues<Resilience>());
        (RemovesMarks, ReusesPorts, HandlesErrors) = (random.Chance(0.2), random.Chance(0.3), random.Chance(0.3));
        RemovesMarks &= !IsHarmless || Resilience != Resilience.Retries; // a timeout during the query rolls back

        // Without marks, a refusal makes the caller rollback-only. Only one script needs that.
        RemovesMarks = IsRace ? Scenario == ServiceScenario.LateReason : RemovesMarks;
        HttpFaults = IsHarmless ? [HttpFault.RepeatedRequest, HttpFault.RetriedRequest]
            : OneOrAll(Enum.GetValues<HttpFault>()[1..]);
        Overloading = Scenario == ServiceScenario.Overload ? random.Pick(Enum.GetValues<Overloading>()) : null;
        Handlings = OneOrAll(Enum.GetValues<Handling>());
        (StatementFaults, RequestFaults, MessageFaults) = Scenario switch
        {
            ServiceScenario.Mixed => (random.Pick([0.005, 0.015, 0.04]), 0.04, 0.003),
            ServiceScenario.Gateway => (0, random.Pick([0.1, 0.3]), 0),
            ServiceScenario.Repeats => (0, 0.4, 0),
            ServiceScenario.Links => (0, 0, random.Pick([0.01, 0.03])),
            _ => (0d, 0d, 0d),
        };

        // With many kinds of trouble, few attempts meet only one, and a missing rollback would stay hidden.
        T[] OneOrAll<T>(T[] kinds) => random.Chance(0.3) ? kinds : [random.Pick(kinds)];

        ApplicationPlan Draw(string name, params string[] calls)
        {
            if (hasStandbys)
            {
                return new ApplicationPlan(name, [new($"{name}_db", true)], null, random.Pick([1, 1, 1, 2]), calls);
            }

            if (IsPair)
            {
                int least = Trap is CallTrap.LostDecision or CallTrap.PausedService ? 2 : 1;
                bool sends = Trap is CallTrap.None or CallTrap.Crossing && random.Chance(0.3);
                return new ApplicationPlan(
                    name, [new($"{name}_db", true)], sends ? $"{name}_db" : null, random.Next(least, 3), calls);
            }

            List<DatabasePlan> databases = [.. Enumerable.Range(1, random.Chance(HasReaders ? 0.7 : 0.15) ? 2 : 1)
                .Select(number => new DatabasePlan($"{name}_db{number}", random.Chance(0.6) || HasWaits))];
            string? outbox = random.Chance(0.25) && !HasWaits ? random.Pick(databases).Name : null;
            int replicas = IsRace ? 1 : random.Pick([1, 1, 1, 1, 2, 2, 2, 3]);
            return new ApplicationPlan(name, databases, outbox, replicas, calls);
        }
    }

    public ServiceScenario Scenario { get; }

    /// <summary>True if every transaction has to commit at its first attempt.</summary>
    public bool IsHarmless => Scenario is ServiceScenario.Rolling or ServiceScenario.Repeats
        or ServiceScenario.BlueGreen || HasWaits;

    /// <summary>True if the transactions are those of <see cref="WaitWorkload"/>, and there are no faults.</summary>
    public bool HasWaits => Scenario >= ServiceScenario.LockCycles;

    /// <summary>True if the transactions are those of <see cref="RaceWorkload"/>, and there are no faults.</summary>
    public bool IsRace => Scenario >= ServiceScenario.AbandonedBegin && !HasWaits;

    public bool IsDiamond { get; }

    /// <summary>True with one caller and one service. The caller's database decides most of their calls.</summary>
    public bool IsPair { get; }

    /// <summary>True if the caller of a pair has its store in a database that its transactions do not use.</summary>
    public bool HasOwnStore { get; }

    public CallTrap Trap { get; }

    /// <summary>The first application is no service.</summary>
    public List<ApplicationPlan> Applications { get; }

    public bool HasReaders { get; }

    /// <summary>True if the run goes on until the slots of all dead replicas are free.</summary>
    public bool AwaitsSlots { get; }

    public HttpFault[] HttpFaults { get; }

    /// <summary>What a quarter of the handlers do.</summary>
    public Handling[] Handlings { get; }

    /// <summary>Null unless a service is overloaded.</summary>
    public Overloading? Overloading { get; }

    public Resilience Resilience { get; }

    /// <summary>True if the balancer removes the header ccr-response.</summary>
    public bool RemovesMarks { get; }

    public bool ReusesPorts { get; }

    /// <summary>True if the services have UseExceptionHandler, which responds with a 4xx.</summary>
    public bool HandlesErrors { get; }

    /// <inheritdoc cref="Plan.StatementFaults"/>
    public double StatementFaults { get; }

    /// <summary>The probability of a fault for each request at the balancer.</summary>
    public double RequestFaults { get; }

    /// <summary>The probability of a fault for each message between two replicas.</summary>
    public double MessageFaults { get; }

    public override string ToString() =>
        $"{Scenario}: {(IsDiamond ? "diamond" : IsPair ? "pair" : "chain")}; resilience {Resilience}"
        + (Trap == CallTrap.None ? "" : $"; trap {Trap}") + (HasOwnStore ? "; a store of its own" : "")
        + (Overloading is { } how ? $"; the service {how}" : "")
        + (RequestFaults > 0 && HttpFaults is [var fault] ? $"; only {fault}" : "")
        + (!IsHarmless && !IsRace && Handlings is [var handling] ? $"; handlers {handling}" : "")
        + (RemovesMarks ? "; marks removed" : "; marks kept") + (ReusesPorts ? "; reused ports" : "")
        + (HandlesErrors ? "; error middleware" : "") + (HasReaders ? "; with readers" : "")
        + (AwaitsSlots ? "; awaits free slots" : "") + $"; {string.Join("; ", Applications)}";

    private ApplicationPlan WithStore(ApplicationPlan caller) =>
        HasOwnStore ? caller with { Databases = [new("shop_store", true), .. caller.Databases] } : caller;
}
