using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>The slots of an application in one of its own databases (ADR 0021), as one process uses them.</summary>
internal sealed class SqlSlotStore : ISlotStore, IHealthSource
{
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(1), RejectedRetry = TimeSpan.FromSeconds(20);

    /// <summary>Two heartbeats, in which another replica sees a released slot, and takes it.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(3);

    private readonly string _application;
    private readonly TakeoverWatch _watch;
    private readonly ConcurrentDictionary<string, Attempt> _tried = new(StringComparer.Ordinal);

    /// <summary>The slots without an owner that recovery needs, each with its row at the time of the request.</summary>
    private readonly ConcurrentDictionary<string, SlotRow> _neededForRecovery = new(StringComparer.Ordinal);

    /// <summary>The versions of free slots that this process can neither use nor renew.</summary>
    private readonly ConcurrentDictionary<string, string> _keptForPeers = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Attempt> _heldPartly = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Attempt> _headStarts = new(StringComparer.Ordinal);
    private Func<SlotRow, bool>? _isNeeded;

    /// <summary>
    /// Creates the store, which is passive until <see cref="Start"/>. The simulator passes its own connections.
    /// </summary>
    public SqlSlotStore(
        StoreDatabases databases, string application, ILogger logger, TimeProvider time,
        Func<bool, IStoreConnection>? connect = null)
    {
        (Databases, _application, Time) = (databases, SlotNames.SharedNameOf(application), time);
        Info = new StoreInfo(databases.StoreName, $"the database {databases.StoreName}")
        {
            DownAfter = SqlHeartbeat.DownAfter,
            MayBeDropped = true,
            Command = $"{StoreInfo.StatusCommand}{(databases.StoreSql is MySqlStore ? " --kind mysql" : "")}",
        };
        Table = new SlotTable(databases, _application, connect);
        Reports = new StoreReports(Info.Name, databases.StoreSql.Slots, logger, time)
        {
            IsMySql = databases.StoreSql is MySqlStore,
        };
        Heartbeat = new SqlHeartbeat(databases, Table, Reports, time);
        _watch = new(this, databases, logger) { Reports = Reports, Sweep = new FreeSlotCleanup(this).RunAsync };
        Heartbeat.Failover.Moved = _watch.ScanNow;
        (Retirement, Finished) = (new SlotRetirement(this, time), new FinishedSlots(time));
    }

    public StoreInfo Info { get; }

    public TimeProvider Time { get; }

    public StoreDatabases Databases { get; }

    public SlotTable Table { get; }

    public StoreReports Reports { get; }

    public SqlHeartbeat Heartbeat { get; }

    public SlotRetirement Retirement { get; }

    public FinishedSlots Finished { get; }

    /// <summary>Makes the directory of a manager's socket. The flag is true for the process's own slot.</summary>
    public Func<bool, SocketDirectory> DirectoryOf { get; init; } = static _ => SocketDirectory.Create();

    /// <summary>The pause before a write is sent again.</summary>
    public int RetryMs { get; init; } = 200;

    /// <summary>Runs work that may block on another thread.</summary>
    public Action<Action> RunLater { get; init; } = work => _ = Task.Run(work);

    /// <summary>
    /// True if the first claim waits until it is known which owners are alive, because the program may not run long.
    /// </summary>
    public bool WaitsForLiveness { get; init; } = true;

    public IEnumerable<string> Names => SlotClaim.ReplicaNames(_application);

    public IEnumerable<SlotEntry> Seen => Heartbeat.Seen.Rows
        .Where(row => row.Epoch > 0 && NodeName.TryParse(row.Node, out _)).Select(row => new SlotEntry(
            row.Identity,
            row.Status == SlotRow.Free ? SlotStatus.Free
                : row.Status != SlotRow.Taken ? SlotStatus.Unfinished
                : Heartbeat.Seen.IsOverdue(row) ? SlotStatus.Overdue
                : SlotStatus.Taken,
            row.Owner)
        { IsTrusted = WasWrittenHere(row) });

    public IEnumerable<string> Abandoned => Heartbeat.Seen.Rows.Where(IsDue).Select(row => row.Node);

    /// <summary>What needs an operator now.</summary>
    public IEnumerable<StoreProblem> Problems =>
        Reports.Open(Heartbeat.Seen.Rows.ToArray() is [_, ..] rows ? Array.FindAll(rows, IsAbandoned) : null);

    /// <summary>
    /// The problems that ccrctl cannot read from the tables. A problem that concerns a slot has that slot as its node.
    /// </summary>
    public IEnumerable<HealthProblem> SharedProblems => Problems
        .Where(one => one.Kind is not (StoreProblemKind.UnknownBranch or StoreProblemKind.LaterFormat))
        .Select(one => HealthOf(one) with { Node = one.Kind == StoreProblemKind.OldCopy ? "" : one.Subject });

    /// <inheritdoc cref="TakeoverWatch.Unknown"/>
    public IReadOnlyList<PreparedBranch> UnknownBranches => _watch.Unknown;

    StoreHeartbeat ISlotStore.Heartbeat => Heartbeat;

    public SqlSlotStore Start()
    {
        Heartbeat.Start();
        _watch.Start();
        return this;
    }

    /// <summary>
    /// Starts the store for a process whose own slot is in another store. That process takes over only the slots that
    /// it needs.
    /// </summary>
    public void StartForRecovery(Func<SlotRow, bool> isNeeded)
    {
        (_isNeeded, Reports.IsOtherStore) = (isNeeded, true);
        Heartbeat.Start();
    }

    /// <summary>Reports what the heartbeat has seen, and sends no statement.</summary>
    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        if (Heartbeat.Failure is var failure && (failure is not null || Heartbeat.Silence > Info.DownAfter))
        {
            findings.Add(Info.Unreachable(Info.Down(failure)));
        }

        Problems.Select(HealthOf).ToList().ForEach(findings.Add);
        return Task.CompletedTask;
    }

    public HealthProblem HealthOf(StoreProblem problem) =>
        ProblemTable.StoreNeedsOperator.Of(Info.Name, Reports.TextOf(problem), Info.Command);

    public async Task<Dictionary<string, SlotStatus>> ListAsync(CancellationToken cancel)
    {
        await Heartbeat.First.WaitAsync(cancel).ConfigureAwait(false);
        while (Heartbeat.Seen.IsUndecided && !_watch.HasClaimed && WaitsForLiveness)
        {
            await Time.DelayAsync(DatabaseLimits.OrdersGapMs, cancel).ConfigureAwait(false);
        }

        if (Heartbeat.Status is { Failure: { } down } status)
        {
            throw new IOException(down.Message, status.Denial);
        }

        Heartbeat.MarkSlotsAsOldCopy(cancel);
        return Table.List(cancel).ToDictionary(row => row.Node, row => IsDue(row) ? SlotStatus.Unfinished
            : row is { IsUsable: true, Status: SlotRow.Free } && !_watch.HasBranches(row.Identity)
                && _keptForPeers.GetValueOrDefault(row.Node) != row.Version ? SlotStatus.Free
            : SlotStatus.Taken);
    }

    public async Task<ISlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel)
    {
        if (Heartbeat.Seen.Rows.FirstOrDefault(one => one.Node == node) is { } seen)
        {
            _tried[node] = new Attempt(seen.Version, Time.GetTimestamp(), Databases.CountOf(seen));
        }

        SlotRow? row = Table.Find(node, cancel);
        if (row is null && isOwn)
        {
            Table.Add(node, cancel);
            row = Table.Find(node, cancel);
        }

        return row is { IsUsable: true } && (IsAbandoned(row) || (isOwn && row.Status == SlotRow.Free))
            ? await new SqlTakeover(this, _watch, row, cancel) { IsOwn = isOwn }.TryAsync().ConfigureAwait(false)
            : null;
    }

    /// <summary>False for a row that was copied with the store. Such a row's addresses lead to the original.</summary>
    public bool WasWrittenHere(SlotRow row) => row.IsUsable && Fingerprint.AreSame(row.Origin, Table.Origin);

    public void AskForOwner(string node)
    {
        if (Heartbeat.Seen.Rows.FirstOrDefault(row => row.Node == node) is { Status: not SlotRow.Taken } idle)
        {
            _neededForRecovery[node] = idle;
            Finished.Asked(node);
        }
    }

    public ManagerIdentity? FinishedStartOf(string node) => Finished.Of(node);

    /// <summary>
    /// Reads the starts after which a slot was free. The slot may have another owner or another log now.
    /// </summary>
    public IEnumerable<ManagerIdentity> ReadFinishedStarts(string node, CancellationToken cancel) =>
        Table.Find(node, cancel) is { IsUsable: true } row
            ? ReplacedLogs.Of(row).Prepend(FinishedSlots.NotedIn(row)).OfType<ManagerIdentity>()
            : [];

    public bool IsWanted(SlotRow row) =>
        _neededForRecovery.GetValueOrDefault(row.Node)?.Mark == row.Mark && !Finished.Suffices(row);

    /// <summary>Makes claims skip this free slot until it changes.</summary>
    public void KeepForPeers(SlotRow row) => _keptForPeers[row.Node] = row.Version;

    /// <summary>
    /// Records that this process has released a slot that it could not finish. Other replicas get time to take the
    /// slot.
    /// </summary>
    public void HeldPartly(SlotRow row, int databases) =>
        _heldPartly[row.Node] = new Attempt(row.Version, Time.GetTimestamp(), databases);

    /// <summary>
    /// True for a while after <see cref="HeldPartly"/>. False as soon as the program has registered more of the slot's
    /// databases.
    /// </summary>
    public bool WasHeldPartly(SlotRow row, int databases) => _heldPartly.GetValueOrDefault(row.Node) is { } last
        && databases <= last.Databases && Time.GetElapsedTime(last.At) < RejectedRetry;

    /// <summary>
    /// True during the head start of other replicas. A replica that has all of the slot's databases must get the slot
    /// before this process does.
    /// </summary>
    public bool GivesWay(SlotRow row)
    {
        if (_headStarts.GetValueOrDefault(row.Node) is not { } since || since.Version != row.Version)
        {
            _headStarts[row.Node] = since = new Attempt(row.Version, Time.GetTimestamp());
        }

        return Time.GetElapsedTime(since.At) < HeadStart;
    }

    /// <summary>The caller has to release all slots first.</summary>
    public async ValueTask DisposeAsync()
    {
        await Heartbeat.DisposeAsync().ConfigureAwait(false);
        Table.Dispose();
        await _watch.DisposeAsync().ConfigureAwait(false);
    }

    private bool IsAbandoned(SlotRow row) => !Heartbeat.Holds(row.Node) && row.Status switch
    {
        _ when _isNeeded?.Invoke(row) == false => false,
        SlotRow.Taken => Heartbeat.Seen.IsOverdue(row),
        SlotRow.Free when _isNeeded is null => (row.IsUsable && _watch.HasBranches(row.Identity)) || IsWanted(row),
        _ => true,
    };

    private bool IsDue(SlotRow row) => row.IsUsable && IsAbandoned(row) && !Retirement.IsWaiting(row)
        && (_tried.GetValueOrDefault(row.Node) is not { } last || last.Version != row.Version
            || last.Databases < Databases.CountOf(row)
            || Time.GetElapsedTime(last.At)
                >= (Reports.HasRejected(row) && !GaveWay(row, last) ? RejectedRetry : Retry));

    private bool GaveWay(SlotRow row, Attempt last) => _headStarts.GetValueOrDefault(row.Node) is { } since
        && Time.GetElapsedTime(since.At, last.At) < HeadStart;

    private sealed record Attempt(string Version, long At, int Databases = 0);
}
