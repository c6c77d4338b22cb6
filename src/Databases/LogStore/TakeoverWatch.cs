using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// A replica's work in its databases, for any store. It ends the sessions of processes that were taken over. It also
/// scans for branches that no owner looks after: a process that wakes up can prepare a branch after its slot was freed.
/// </summary>
internal sealed class TakeoverWatch(ISlotStore store, StoreDatabases databases, ILogger logger) : IAsyncDisposable
{
    private const int FastForMs = 10_000;

    private static readonly TimeSpan SlowInterval = TimeSpan.FromSeconds(20), FastInterval = TimeSpan.FromSeconds(2);

    /// <summary>A younger branch may be of a slot that the last heartbeat did not show yet.</summary>
    private static readonly TimeSpan UnknownAfter = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly PeriodicJob _scan =
        new("the scan for branches without an owner", SlowInterval, databases.Time, logger);
    private readonly PeriodicJob _sweep = new("the deletion of old decisions", SlowInterval, databases.Time, logger);
    private volatile HashSet<ManagerIdentity> _withBranches = [];
    private volatile PreparedBranch[] _unknown = [];
    private bool _hasUnknown;
    private Task _running = Task.CompletedTask;
    private long _fastUntilMs, _claimedAtMs;

    /// <summary>Receives the report of branches whose log is not in the store.</summary>
    public StoreReports? Reports { get; init; }

    /// <summary>Called after each scan with each free slot that has a prepared branch.</summary>
    public Action<string>? FoundBranch { get; init; }

    /// <summary>More work that is due as often as a scan.</summary>
    public Func<CancellationToken, Task>? Sweep { get; init; }

    public bool HasClaimed => Volatile.Read(ref _claimedAtMs) != 0;

    /// <summary>The branches whose log was not in the store at the last scan.</summary>
    public IReadOnlyList<PreparedBranch> Unknown => _unknown;

    private SessionTerminator Sessions => field ??= new(databases.Catalog, logger, _stopping.Token)
    {
        IsAlive = tag => store.Seen.Any(one => one.Tag == tag && one.Status == SlotStatus.Taken),
    };

    public void Start()
    {
        databases.Tenants?.IsEndingSessions = () => Sessions.IsBusy;
        _running = Task.WhenAll(
            _scan.RunAsync(ScanAsync, _stopping.Token),
            Sweep is null ? Task.CompletedTask : _sweep.RunAsync(Sweep, _stopping.Token));
    }

    /// <summary>True when the last scan showed a branch of this free slot.</summary>
    public bool HasBranches(ManagerIdentity slot) => _withBranches.Contains(slot);

    /// <summary>
    /// Scans now, because this process has claimed a slot. A repeated claim follows a fence, after which this process
    /// may have left branches. So the scans are frequent for a while.
    /// </summary>
    public void Claimed()
    {
        Volatile.Write(ref _fastUntilMs, HasClaimed ? databases.Time.NowMs() + FastForMs : 0);
        Volatile.Write(ref _claimedAtMs, databases.Time.NowMs());
        _scan.Wake();
    }

    public void ScanNow() => _scan.Wake();

    /// <summary>Ends the open transactions of these processes, unless they have a slot again.</summary>
    public void EndSessions(IEnumerable<string> tags) => Sessions.End(tags);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await databases.Catalog.CloseIdleAsync().ConfigureAwait(false);
    }

    private async Task ScanAsync(CancellationToken stop)
    {
        // The rows are from before the scan: a branch of a slot that was free then is no owner's work.
        SlotEntry[] before = [.. store.Seen];
        IReadOnlyList<(string Database, PreparedBranch Branch)> shown =
            await databases.ScanAsync(stop).ConfigureAwait(false);
        _withBranches =
        [
            .. before.Where(row => row.Status == SlotStatus.Free && shown.Any(one => IsOf(one.Branch, row)))
                .Select(row => row.Identity),
        ];
        _withBranches.ToList().ForEach(slot => FoundBranch?.Invoke(slot.Node.Value));
        SlotEntry[] rows = [.. store.Seen];
        if (rows.Length > 0)
        {
            ReportUnknown([.. shown.Where(one => MayBeOurs(one.Branch) && !rows.Any(row => IsOf(one.Branch, row)))]);
        }

        long now = databases.Time.NowMs();
        bool isFast = now < Volatile.Read(ref _fastUntilMs) || Reports?.Unknown is not null
            || (now < Volatile.Read(ref _claimedAtMs) + FastForMs && (rows.Length == 0 || _hasUnknown));
        _scan.Interval = isFast ? FastInterval : SlowInterval;
        await databases.Catalog
            .AskAllAsync((one, deadline) => Sessions.EndSilentAsync(one, isPolling: false, deadline), stop)
            .ConfigureAwait(false);
    }

    private static bool IsOf(PreparedBranch branch, SlotEntry slot) =>
        StoreBranches.EpochOf(branch, slot.Identity.Log) is not null;

    /// <summary>The name of an assisted branch does not say which application it belongs to.</summary>
    private bool MayBeOurs(PreparedBranch branch) => branch.Managed is not { } name
        || store.Names.Contains(name.Manager.Node.Value);

    private void ReportUnknown((string Database, PreparedBranch Branch)[] unknown)
    {
        _hasUnknown = unknown.Length > 0;
        (string Database, PreparedBranch Branch)[] old =
            Array.FindAll(unknown, one => one.Branch.KnownAge >= UnknownAfter);
        _unknown = [.. old.Select(one => one.Branch)];

        // The databases respond in any order. The example is chosen by sorting, because each new example is logged
        // again.
        Reports?.Unknown = old.OrderBy(one => one.Branch.NativeName, StringComparer.Ordinal)
            .ThenBy(one => one.Database, StringComparer.Ordinal).FirstOrDefault() is { Branch: not null } first
            ? new(StoreProblemKind.UnknownBranch, first.Database, Printable.Of(first.Branch.NativeName))
            : null;
    }
}
