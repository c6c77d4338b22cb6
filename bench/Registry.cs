using Ccr.Bench.Artemis;
using Ccr.Bench.Ber;
using Ccr.Bench.Db;
using Ccr.Bench.Growth;
using Ccr.Bench.Http;
using Ccr.Bench.Languages;
using Ccr.Bench.Load;
using Ccr.Bench.Log;
using Ccr.Bench.Messages;
using Ccr.Bench.Replicas;
using Ccr.Bench.TwoNode;

namespace Ccr.Bench;

/// <summary>Every benchmark. Add a line for a new one.</summary>
internal static class Registry
{
    /// <param name="isLarge">Growth is measured at a hundred times the usual size too.</param>
    internal static IReadOnlyList<IBenchmark> All(bool isLarge) =>
    [
        new BerBenchmark(),
        new OutsideRequestBenchmark(),
        new LogForceBenchmark(),
        new LogOpenBenchmark(),
        new TwoNodeBenchmark(),
        new NodeCommitBenchmark(),
        new NodeListsBenchmark(),
        new NodeReleaseBenchmark(),
        new TlsBenchmark(),
        new ClusterBenchmark(),
        new OsiBenchmark(),
        new MetricsBenchmark(),
        new LogDoubtBenchmark(),
        new LoadBenchmark(delayMs: 0),
        new LoadBenchmark(delayMs: 2),
        new DeadlockBenchmark(),
        new WatchedBenchmark(),
        new FailuresBenchmark(),
        new ReadmeBenchmark(),
        new ModesBenchmark(),
        new BeforeBenchmark(),
        new StepsBenchmark(),
        new DbBenchmark(),
        new DecidingBenchmark(),
        new ScopeBenchmark(),
        CommitBenchmark.TwoDatabases,
        CommitBenchmark.OneDatabase,
        CommitBenchmark.Assisted,
        CommitBenchmark.Service,
        CommitBenchmark.LastRelease,
        new HotCallBenchmark(),
        new ShortProgramBenchmark(),
        new SnapshotBenchmark(),
        new ReadBenchmark(),
        new BusyReadersBenchmark(),
        new EfCoreBenchmark(),
        new SaveChangesBenchmark(),
        new MixedBenchmark(),
        new OnePhaseBenchmark(),
        new RecoveryBenchmark(),
        new LocksBenchmark(isKilled: true),
        new LocksBenchmark(isKilled: false),
        new ThroughputBenchmark(hasService: false),
        new ThroughputBenchmark(hasService: true),
        new OutageBenchmark(),
        new StartupBenchmark(),
        new IdleBenchmark(),
        new IdleBeforeBenchmark(),
        new HotRowBenchmark(),
        new StoreSwitchoverBenchmark(),
        new StandbyBenchmark(),
        new RestartsBenchmark(),
        new LanguagesBenchmark(),
        new OrdinaryBenchmark(),
        new OutboxBenchmark(),
        new LocalHandlerBenchmark(),
        new BacklogBenchmark(),
        new TroubleBenchmark(),
        new PauseBenchmark(),
        new RuntimeBenchmark(),
        new GoBenchmark(),
        new BackupBenchmark(),
        new ReleaseBenchmark(),
        new DoorBenchmark(),
        new DataBenchmark(),
        new NoDoorBenchmark(),
        new TakeOverBenchmark(),
        new SwitchoverBenchmark(),
        new LargeFileBenchmark(),
        new GroupBenchmark(),
        new RateBenchmark(),
        new ServiceBenchmark(),
        new DataSizeBenchmark(),
        .. GrowthLoads.All.Select(load => new GrowthBenchmark(load, isLarge)),
    ];

    /// <summary>The benchmarks that a name on the command line means: one of that name, or a group.</summary>
    internal static IReadOnlyList<IBenchmark> Find(string name, bool isLarge) =>
        [.. All(isLarge).Where(b => b.Name == name || b.Group == name)];
}
