using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Common.Utilities;
using Ccr.Messaging;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>
/// Reports the problems of the application's transactions: those of this process, and those that other replicas have
/// written to the log store (ADR 0033). A timer checks this process, and writes its problems when they change.
/// </summary>
internal sealed class ReplicaHealth(CcrSetup setup, SlotRunner? runner, RunningConsumers consumers)
    : IHealthSource, IAsyncDisposable
{
    private const int RewriteMs = 30_000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Probe<Dictionary<string, ReplicaReport>> _probe =
        new(DatabaseLimits.Patience, setup.Time);

    private volatile Dictionary<string, ReplicaReport> _others = [];
    private long _writtenAtMs;
    private bool _isFailing, _isUnreachable;

    public TransactionJournal Journal { get; } = new(
        setup.Time, setup.Container is { } container ? OptionalHttp.Support?.RouteOf(container) : null);

    /// <summary>The health source of the inbox and the outbox, or null. An embedded manager reports them too.</summary>
    public IHealthSource? Messages { get; set; }

    public string Subject => "the other replicas";

    /// <summary>The report of a slot's owner as of the last check, or null.</summary>
    public ReplicaReport? ReportOf(SlotEntry slot) => slot.Tag == setup.Recovery.SessionTag
        ? ReplicaReport.Own(slot.Tag, [])
        : _others.Values.FirstOrDefault(one => one.Tag == slot.Tag);

    public void Start(ProblemHistory history) =>
        _ = new PeriodicJob("the replica's health report", Interval, setup.Time, setup.Logger)
            .RunAsync(stop => WatchAsync(history, stop), _stopping.Token);

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        Journal.Check(findings);
        Array.ForEach(Unreachable(), findings.Add);
        await (Messages?.CheckAsync(findings, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        if (runner is not { Own.Slot: SharedSlot own, Store: { Heartbeat.Failure: null } store })
        {
            return; // there is no shared store, or it is down
        }

        SlotEntry[] owners = [.. store.Seen.Where(one => one is { IsTrusted: true, Status: SlotStatus.Taken }
            && one.Tag != setup.Recovery.SessionTag)];
        _others = owners.Length == 0 ? [] : await _probe
            .AskAsync(stop => Task.Run(() => Read(own, owners), stop), cancellation).ConfigureAwait(false);
        string command = store is SqlSlotStore sql ? $"ccrctl list --held{sql.Reports.StoreOptions}" : "";
        foreach (HealthProblem problem in _others.SelectMany(one => one.Value.ProblemsAt(one.Key))
            .Where(one => ProblemKinds.IsOfTransactions(one.Kind) || ProblemKinds.IsOfConsumer(one.Kind)))
        {
            bool isHeld = ProblemKinds.IsOfTransactions(problem.Kind)
                && problem.Kind != ProblemKinds.TransactionsFailing;
            findings.Add(problem with { Command = isHeld ? command : "" });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static Dictionary<string, ReplicaReport> Read(SharedSlot own, SlotEntry[] owners) => (
        from slot in owners
        let report = ReplicaReport.Decode(own.ReadStateOf(slot.Identity.Node, ReplicaReport.StateName), slot.Tag)
        where report is not null
        select KeyValuePair.Create(slot.Node, report)).ToDictionary();

    private HealthProblem[] Unreachable() => setup.Network?.WhyUnreachable is { } why
        ? [ProblemTable.ServerLost.Of(setup.Settings.ServeAs ?? "", $"This replica gets no transactions. {why}", "")]
        : [];

    private async Task WatchAsync(ProblemHistory history, CancellationToken stop)
    {
        LogFailures();
        LogUnreachable();
        try
        {
            SlotManager? own = runner?.Own;
            HealthProblem[] problems = await OwnProblemsAsync(own, stop).ConfigureAwait(false);
            history.Observe(
                problems,
                one => ProblemKinds.IsOfTransactions(one.Kind) && one.Node == (own?.Slot.Node ?? setup.Program));
            if (own?.Slot is SharedSlot slot && runner!.Store!.Heartbeat?.Failure is null)
            {
                HealthFindings ofConsumers = new(slot.Node, null);
                await consumers.CheckAsync(ofConsumers, stop).ConfigureAwait(false);
                Publish(slot, [
                    .. problems, .. (runner.Store as SqlSlotStore)?.SharedProblems ?? [], .. Unreachable(),
                    .. ConsumerEntries.Of(ofConsumers.ToReport()), .. setup.Recovery.Catalog.StandbyProblems,
                ]);
            }
        }
        catch (Exception)
        {
            // The manager has ended, or has lost its slot. The health report says that.
        }
    }

    /// <summary>Logs when this process's transactions begin to fail, and when that ends.</summary>
    private void LogFailures()
    {
        HealthFindings findings = new(setup.Program, null);
        Journal.Check(findings);
        IReadOnlyList<HealthProblem> problems = findings.ToReport().Problems;
        (bool wasFailing, _isFailing) = (_isFailing, problems.Count > 0);
        if (_isFailing && !wasFailing)
        {
            HostingLog.TransactionsFailing(setup.Logger, Printable.Of(problems[0].Cause));
        }
        else if (wasFailing && !_isFailing)
        {
            HostingLog.TransactionsNoLongerFailing(setup.Logger);
        }
    }

    private void LogUnreachable()
    {
        if (!_isUnreachable && setup.Network?.WhyUnreachable is { } why)
        {
            _isUnreachable = true;
            HostingLog.ReplicaUnreachable(setup.Logger, why);
        }
    }

    private async Task<HealthProblem[]> OwnProblemsAsync(SlotManager? own, CancellationToken stop)
    {
        HealthFindings all = new(own?.Slot.Node ?? setup.Program, null);
        Journal.Check(all);
        foreach (SlotManager manager in own is null ? [] : (SlotManager[])[own, .. runner!.Adoption?.Adopted ?? []])
        {
            HealthFindings findings = new(manager.Slot.Node, null);
            await manager.Runtime.TransactionHealth.CheckAsync(findings, stop).ConfigureAwait(false);
            all.Include(findings.ToReport());
        }

        // A manager that does not answer has not shown that its problems are over.
        return all.ToReport().Problems is var problems && problems.All(one => ProblemKinds.IsOfTransactions(one.Kind))
            ? [.. problems]
            : throw new IOException("A manager does not answer.");
    }

    /// <summary>
    /// Writes the report to the slot. Each write is a snapshot of the log, so a change of wording alone waits.
    /// </summary>
    private void Publish(SharedSlot slot, HealthProblem[] problems)
    {
        ReplicaReport report = ReplicaReport.Own(setup.Recovery.SessionTag, problems);
        IReadOnlyList<HealthProblem> written =
            ReplicaReport.Decode(slot.Read(ReplicaReport.StateName), report.Tag)?.Problems ?? [];
        bool isDue = setup.Time.NowMs() - _writtenAtMs >= RewriteMs;
        if (!written.Select(Key).SequenceEqual(problems.Select(Key)))
        {
            slot.Write(ReplicaReport.StateName, report.Encode());
            _writtenAtMs = setup.Time.NowMs();
        }

        (string, HealthLevel, string) Key(HealthProblem one) => (one.Kind, one.Level, isDue ? one.Cause : one.Node);
    }
}
