using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>Gives each embedded manager the program's databases, and waits for their recovery.</summary>
internal sealed class ApplicationRecovery(CcrSetup setup, SlotRunner runner) : IManagerCompanionFactory
{
    /// <summary>
    /// Limits a service's wait for recovery at the start. A caller that has moved can finish a branch only when the
    /// service responds at its address.
    /// </summary>
    private const int ServiceStartMs = 2_000;

    private volatile Tuple<SlotManager, NodeDatabases>? _own;
    private int _startMs;
    private string _unrecovered = "";

    /// <summary>
    /// True if the stop has interrupted a commit, which may have left a branch that no manager knows.
    /// </summary>
    public bool HasInterruptedCommits { get; set; }

    public IEnumerable<SlotManager?> Managers => [runner.Own, .. runner.Adoption?.Adopted ?? []];

    public IManagerCompanion Create() => new NodeDatabases(setup.Recovery);

    /// <summary>Finishes what earlier owners of the slots have left prepared.</summary>
    public async Task BeginStartAsync(SlotManager own, bool mayHaveMoved, CancellationToken cancellation)
    {
        _own = new(own, own.Companions.OfType<NodeDatabases>().Single());
        _startMs = mayHaveMoved && setup.Settings is { ServeAs: not null, RecoveryTimeoutMs: < 0 or > ServiceStartMs }
            ? ServiceStartMs
            : setup.Settings.RecoveryTimeoutMs;
        _unrecovered = await FinishAsync(Managers, isLast: false, _startMs, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Called when the databases are registered. Retries the recovery, because an unreachable database may now have a
    /// new address.
    /// </summary>
    public async Task EndStartAsync(CancellationToken cancellation)
    {
        if (_unrecovered.Length > 0 && _own!.Item2.HasReplacements)
        {
            _unrecovered = await FinishAsync(Managers, isLast: false, _startMs, cancellation).ConfigureAwait(false);
        }

        cancellation.ThrowIfCancellationRequested();
        ThrowIfFailed(_own!.Item1);
        if (_unrecovered.Length > 0)
        {
            HostingLog.NotRecovered(setup.Logger, _unrecovered);
        }
    }

    /// <summary>Finishes the logs that are abandoned now, and keeps looking for more.</summary>
    public async Task StartAsync(Adoption adoption, CancellationToken cancellation)
    {
        await adoption.LookAsync().ConfigureAwait(false);
        adoption.Start();
        if (await FinishAsync(adoption.Adopted, isLast: false, setup.Settings.RecoveryTimeoutMs, cancellation)
            .ConfigureAwait(false) is [_, ..] left)
        {
            HostingLog.NotRecovered(setup.Logger, left);
        }
    }

    /// <summary>Records that a branch is about to begin in a database.</summary>
    public async Task BeforeUseAsync(string database, CancellationToken outage)
    {
        (SlotManager manager, NodeDatabases databases) = _own!;

        // The first use is written to the store, which can go down just now.
        await databases.UseAsync(database).WaitAsync(outage).ConfigureAwait(false);
        ThrowIfFailed(manager); // a database could still decide, without the manager
    }

    /// <summary>Finishes what the program has left to its managers, and stops them.</summary>
    public Task StopAsync(CancellationToken forceStop) =>
        StopAsync(runner.Own?.Runtime.Failure is null ? Managers : [], runner.StopAsync, forceStop);

    public async Task StopAsync(
        IEnumerable<SlotManager?> managers, Func<CancellationToken, Task> stop, CancellationToken forceStop)
    {
        if (await FinishAsync(managers, isLast: true, setup.Settings.RecoveryTimeoutMs, forceStop).ConfigureAwait(false)
            is [_, ..] left)
        {
            if (HasInterruptedCommits || await HasWorkAsync(managers).ConfigureAwait(false))
            {
                HostingLog.LeftBehind(setup.Logger, left);
            }

            forceStop = new CancellationToken(canceled: true); // the timeout is already used up
        }

        await stop(forceStop).ConfigureAwait(false);
    }

    /// <summary>True if a manager knows of a transaction or a branch that is unfinished.</summary>
    public static async Task<bool> HasWorkAsync(IEnumerable<SlotManager?> managers)
    {
        foreach (SlotManager manager in managers.OfType<SlotManager>().Where(one => one.Runtime.Failure is null))
        {
            if (manager.Companions.OfType<NodeDatabases>().FirstOrDefault() is { IsRunning: true } databases
                && (await manager.Runtime.UnfinishedAsync().ConfigureAwait(false) > 0 || databases.HasWork))
            {
                return true;
            }
        }

        return false;
    }

    private static void ThrowIfFailed(SlotManager manager)
    {
        if (manager.Runtime.Failure is { } failure)
        {
            throw new CcrManagerLostException(failure);
        }
    }

    private async Task<string> FinishAsync(
        IEnumerable<SlotManager?> managers, bool isLast, int timeoutMs, CancellationToken cancellation)
    {
        using Deadline timeout = new(TimeSpan.FromMilliseconds(timeoutMs), setup.Time, cancellation);
        IReadOnlyList<string>[] left = await Task.WhenAll(
            managers.SelectMany(one => one?.Companions ?? []).OfType<NodeDatabases>().Where(one => one.IsRunning)
                .Select(one => one.FinishAsync(isLast, timeout.Token))).ConfigureAwait(false);
        return string.Join(' ', left.SelectMany(one => one).Distinct());
    }
}
