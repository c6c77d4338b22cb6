using System.Collections.Concurrent;
using System.Globalization;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>The slots of an application in one of its own databases (ADR 0021), as one process uses them.</summary>
internal sealed class SqlSlotStore : ISlotStore, IHealthSource, IAsyncDisposable
{
    private const int SlotsMax = 999, ClaimsMax = 100, EndedLogsKept = 8;
    private const int RetryMs = 1_000, ReportedRetryMs = 20_000;
    private const string StatusCommand = "ccrctl status --store CONNECTION-STRING";

    private readonly string _application, _database;
    private readonly StoreParts _parts;
    private readonly StoreWatch _watch;
    private readonly SlotTakeover _takeover;
    private readonly SocketDirectory _directory;
    private readonly ConcurrentDictionary<string, (string Subject, long AtMs)> _tried = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<(ManagerIdentity Manager, LastCommits Commits)> _ownLogs = [];

    /// <param name="options">The program's databases, and the tag of its sessions.</param>
    /// <param name="database">The name of the one that holds the store.</param>
    /// <param name="application">The start of the slots' names.</param>
    /// <param name="logger">Gets what needs an operator.</param>
    /// <param name="directory">Where the manager listens; null: in a new temporary directory.</param>
    /// <param name="isNamed">See <see cref="StoreDatabases.IsNamed"/>.</param>
    public SqlSlotStore(
        DatabasesOptions options, string database, string application, ILogger logger,
        SocketDirectory? directory = null, bool isNamed = true)
    {
        _application = SlotNames.SharedNameOf(application);
        _database = database;
        _directory = directory ?? SocketDirectory.Create();
        StoreDatabases databases = new(options, database) { IsNamed = isNamed };
        SlotTable table = new(databases, _application);
        StoreReports reports = new(database, logger);
        _parts = new StoreParts(databases, table, new Heartbeat(table, reports), reports);
        _watch = new StoreWatch(_parts, _application);
        _takeover = new SlotTakeover(_parts, _watch);
        _parts.Heartbeat.Start();
        _watch.Start();
    }

    /// <summary>Where the manager of this process's own slot listens, whichever slot that is.</summary>
    public NodeLayout Layout => _directory.Layout;

    public StoreParts Parts => _parts;

    public Heartbeat Heartbeat => _parts.Heartbeat;

    /// <summary>True when the last heartbeat found the database dropped, or still without tables.</summary>
    public bool IsMissing => Heartbeat.Failure?.InnerException is { } error
        && (error is StoreMissingException || _parts.Databases.StoreSql.IsMissing(error));

    /// <summary>What needs an operator now.</summary>
    public IEnumerable<string> Problems
    {
        get
        {
            Suspicion seen = Heartbeat.Seen;
            if (seen.Rows.Any())
            {
                HashSet<string> open = [.. seen.Rows.Where(IsAbandoned).Select(SlotTakeover.SubjectOf)];
                _parts.Reports.Clear(one => one.StartsWith("slot ", StringComparison.Ordinal) && !open.Contains(one));
            }

            return _parts.Reports.All.Concat(seen.Rows.Where(row => !row.IsUsable && IsAbandoned(row)).Select(row =>
                $"A slot has the format {row.Format}, which this version of Ccr cannot recover. Start the newer one."));
        }
    }

    public IEnumerable<string> Abandoned => Heartbeat.Seen.Rows
        .Where(row => row.IsUsable && IsAbandoned(row) && IsDue(row))
        .Select(row => row.Node).OrderBy(node => NumberOf(_application, node));

    /// <summary>Null while the store answers the heartbeat.</summary>
    public string? WhyDown => Heartbeat.Failure is var failure && (failure is not null || Heartbeat.IsDown)
        ? $"The log store in the database {_database} does not answer. {failure?.Message}".TrimEnd()
        : null;

    public static HealthProblem Unreachable(string database, string cause) =>
        new(ProblemKinds.StoreUnreachable, HealthLevel.Critical, database, cause, StatusCommand);

    /// <summary>It reports what the heartbeat has seen, and sends no statement.</summary>
    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        if (WhyDown is { } why)
        {
            findings.Add(Unreachable(_database, why));
        }

        foreach (string cause in Problems)
        {
            findings.Add(
                new HealthProblem(ProblemKinds.StoreDegraded, HealthLevel.Critical, _database, cause, StatusCommand));
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc cref="Heartbeat.LookAsync"/>
    /// <param name="isNeeded">A transaction is waiting, so even an empty database gets the tables.</param>
    public async Task LookAsync(bool isNeeded)
    {
        _parts.Databases.AddWaiting(isNeeded ? 1 : 0);
        await Heartbeat.LookAsync().ConfigureAwait(false);
        _parts.Databases.AddWaiting(isNeeded ? -1 : 0);
    }

    /// <summary>The N of "APPLICATION-rN"; null for another name.</summary>
    public static int? NumberOf(string application, string node) =>
        node.StartsWith($"{application}-r", StringComparison.Ordinal) && int.TryParse(
            node.AsSpan(application.Length + 2), NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : null;

    /// <inheritdoc cref="IManagerHost.OutcomeOf"/>
    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) =>
        _ownLogs.FirstOrDefault(one => one.Manager == manager).Commits is { } commits
            ? commits.Of(action)
            : Outcome.InDoubt;

    /// <summary>Abandoned slots come first, so a program that keeps crashing does not add a slot each time.</summary>
    /// <inheritdoc/>
    public async Task<ISlot> ClaimAsync(string? behind, CancellationToken cancel)
    {
        await Heartbeat.First.WaitAsync(cancel).ConfigureAwait(false);
        while (Heartbeat.Seen.IsUndecided && _ownLogs.IsEmpty)
        {
            await Task.Delay(DatabaseLimits.OrdersGapMs, cancel).ConfigureAwait(false); // the program may not run long
        }

        for (int attempt = 0; attempt < ClaimsMax && behind is null; attempt++)
        {
            if (Heartbeat.Failure is { } down)
            {
                throw new IOException(down.Message, down.InnerException as StoreDeniedException);
            }

            Heartbeat.SaveSigns(cancel);
            string node = Abandoned.FirstOrDefault() ?? FindFree(isContended: attempt > 2, cancel);
            if (await TryTakeAsync(node, isOwn: true, cancel).ConfigureAwait(false) is { } slot)
            {
                _watch.ScanSoon(wasFenced: !_ownLogs.IsEmpty);
                _ownLogs.Enqueue((slot.Log.Self, slot.Log.Commits));
                _ = _ownLogs.Count > EndedLogsKept && _ownLogs.TryDequeue(out _);
                return slot;
            }
        }

        throw new IOException("Other replicas have taken each slot that this process tried.");
    }

    public async Task<ISlot?> TryTakeOverAsync(string node, CancellationToken cancel) =>
        await TryTakeAsync(node, isOwn: false, cancel).ConfigureAwait(false);

    /// <summary>All slots have to be released before.</summary>
    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync().ConfigureAwait(false);
        await Heartbeat.DisposeAsync().ConfigureAwait(false);
        _parts.Table.Dispose();
        await _parts.Databases.DisposeAsync().ConfigureAwait(false);
        _directory.Dispose();
    }

    private async Task<SqlSlot?> TryTakeAsync(string node, bool isOwn, CancellationToken cancel)
    {
        if (Heartbeat.Seen.Rows.FirstOrDefault(one => one.Node == node) is { } seen)
        {
            _tried[node] = (SlotTakeover.SubjectOf(seen), Environment.TickCount64);
        }

        return _parts.Table.Find(node, cancel) is { IsUsable: true } row
            && (IsAbandoned(row) || (isOwn && row.Status == SlotRow.Free))
            ? await _takeover.TryAsync(
                row, mayRenew: isOwn && !_watch.HasBranches(row), isOwn ? _directory.Borrow : SocketDirectory.Create,
                cancel).ConfigureAwait(false)
            : null;
    }

    private bool IsAbandoned(SlotRow row) => !Heartbeat.Holds(row.Node) && row.Status switch
    {
        SlotRow.Taken => Heartbeat.Seen.IsOverdue(row),
        SlotRow.Free => _watch.HasBranches(row) || _parts.Wanted.GetValueOrDefault(row.Node, -1) == row.Mark,
        _ => true,
    };

    private bool IsDue(SlotRow row) =>
        !_tried.TryGetValue(row.Node, out (string Subject, long AtMs) last)
        || last.Subject != SlotTakeover.SubjectOf(row)
        || Environment.TickCount64 - last.AtMs >= (_parts.Reports.Has(last.Subject) ? ReportedRetryMs : RetryMs);

    /// <summary>The lowest free slot, added if there is none. Replicas that start together spread out.</summary>
    private string FindFree(bool isContended, CancellationToken cancel)
    {
        Dictionary<string, SlotRow> rows = _parts.Table.List(cancel).ToDictionary(row => row.Node);
        string[] names = [.. Enumerable.Range(1, SlotsMax).Select(number => $"{_application}-r{number}")];
        string[] free = [.. names.Where(node =>
            rows.GetValueOrDefault(node) is { IsUsable: true, Status: SlotRow.Free } row && !_watch.HasBranches(row))];
        string[] choice = free.Length > 0 ? free : [.. names.Where(node => !rows.ContainsKey(node)).Take(8)];
        if (choice.Length == 0)
        {
            throw new IOException($"All {SlotsMax} slots of {_application} are in use, or wait for recovery.");
        }

        string chosen = choice[isContended ? Random.Shared.Next(choice.Length) : 0];
        if (free.Length == 0)
        {
            _parts.Table.Add(chosen, cancel);
        }

        return chosen;
    }
}
