using Ccr.AtomicActions;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Resources.Databases;
using Ccr.Transport;

namespace Ccr;

/// <summary>
/// Most of a start is JIT compilation on one thread. This class compiles Ccr's part on another CPU, while the host is
/// built and the driver connects. It lists the largest classes of the default path in the order of their first use, as
/// DOTNET_JitDisasmSummary=1 shows it.
/// </summary>
internal static class StartupWarmup
{
    private static int s_hasBegun;

    public static void Begin()
    {
        if (Environment.ProcessorCount > 1 && Interlocked.Exchange(ref s_hasBegun, 1) == 0)
        {
            _ = Task.Factory.StartNew(Compile, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    private static void Compile() => JitWarmup.Compile(
        [
            typeof(PostgreSqlStore), typeof(ManagerHost), typeof(SlotPlan), typeof(ApplicationRecovery),
            typeof(SlotRunner), typeof(StoreDatabases), typeof(SqlSlotStore), typeof(SqlHeartbeat), typeof(SlotTable),
            typeof(StoreConnection), typeof(TakeoverWatch), typeof(SlotRow), typeof(SlotClaim), typeof(SqlTakeover),
            typeof(SqlSlot), typeof(BatchLog), typeof(BerWriter), typeof(BerReader), typeof(CcrManagerOptionsValidator),
            typeof(OsiSettings), typeof(HostedManager), typeof(ManagerRuntime), typeof(Lane), typeof(LaneHost),
            typeof(SessionReceiver), typeof(SessionHandshake), typeof(FrameListener), typeof(NodeDatabases),
            typeof(DatabaseRegistry), typeof(DatabaseRegistryForm), typeof(DatabaseSet), typeof(SqlDatabase),
            typeof(ConnectionPool), typeof(DatabaseServer), typeof(RecoveryWorker), typeof(ManagerSession),
            typeof(FramedConnection), typeof(RecoveryWait), typeof(RunningParts), typeof(CcrClient), typeof(Registrar),
            typeof(ManagerQueries), typeof(HealthMonitor), typeof(ApplicationHealth), typeof(TransactionHealth),
            typeof(DatabaseHealth),
        ],
        CancellationToken.None);
}
