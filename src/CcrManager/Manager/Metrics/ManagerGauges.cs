using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <summary>
/// The observable instruments (docs/reference/metrics.md). They show the health report, and cost nothing between
/// collections.
/// </summary>
internal static class ManagerGauges
{
    private const string Transactions = "{transaction}", Branches = "{branch}", Database = "ccr.database";

    /// <summary>
    /// The instruments of one collection share the reports for this long, so a slow check delays it only once.
    /// </summary>
    private const int CollectionMs = 250;

    private static readonly (HealthLevel Level, string Name)[] s_severities =
        [(HealthLevel.Warning, "warning"), (HealthLevel.Critical, "critical"), (HealthLevel.Unknown, "unknown")];

    private static readonly Lock s_publishing = new(), s_collecting = new();
    private static (long AtMs, NodeHealth[] Reports)? s_collected;
    private static bool s_isPublished;

    /// <summary>Creates the instruments, once.</summary>
    public static void Publish()
    {
        lock (s_publishing)
        {
            if (!s_isPublished)
            {
                s_isPublished = true;
                PublishHealth();
                PublishOutbox();
                PublishConsumers();
                PublishCounters();
            }
        }
    }

    private static void PublishHealth()
    {
        ManagerMeter.Meter.CreateObservableGauge(
            "ccr.problems", Problems, "{problem}", "Problems that 'ccrctl check' reports.");
        ManagerMeter.Meter.CreateObservableGauge(
            "ccr.build.info",
            () => Reports().Select(
                report => new Measurement<double>(1, Node(report.Node), new("ccr.version", CcrTelemetry.Version))),
            null, "Always 1. Its label has the version of Ccr.");
        ManagerMeter.Meter.CreateObservableGauge(
            "ccr.problem.subject", Subjects, null, "Always 1. Its label has the database or peer of a problem.");
        foreach (string prefix in (string[])["ccr.transaction", "ccr.transactions"]) // the plural is the older name
        {
            Gauge(ReadingNames.Open, $"{prefix}.open", Transactions, "Transactions that have not ended.");
            Gauge(ReadingNames.InDoubt, $"{prefix}.in_doubt", Transactions, "Transactions in doubt.");
            Gauge(ReadingNames.InDoubtAgeMs, $"{prefix}.in_doubt.age", "s", "Age of the oldest one in doubt.");
            Gauge(ReadingNames.Unconfirmed, $"{prefix}.unconfirmed", Transactions, "Decided, but not confirmed.");
            Gauge(ReadingNames.Damaged, $"{prefix}.damaged", Transactions, "Transactions with heuristic damage.");
            Gauge(ReadingNames.Quarantined, $"{prefix}.quarantined", Transactions, "Transactions in quarantine.");
        }

        Gauge(ReadingNames.DatabaseUp, "ccr.database.up", null, "1 if the database responds.", Database);
        Gauge(ReadingNames.Prepared, "ccr.database.prepared", Branches, "Own prepared branches.", Database);
        Gauge(ReadingNames.PreparedAgeMs, "ccr.database.prepared.age", "s", "Age of the oldest branch.", Database);
        Gauge(ReadingNames.Orphaned, "ccr.database.orphaned", Branches, "Branches left by other logs.", Database);
        Gauge(ReadingNames.PeerUp, "ccr.peer.up", null, "1 if the peer is connected.", "ccr.peer");
        Gauge(ReadingNames.LogBytes, "ccr.log.size", "By", "Log space that unfinished transactions use.");
        Gauge(ReadingNames.LogLimitBytes, "ccr.log.limit", "By", "Log space that transactions may use.");
        Gauge(ReadingNames.DiskFreeBytes, "ccr.disk.free", "By", "Free space of the file system.", "ccr.directory");
        Gauge(ReadingNames.DiskTotalBytes, "ccr.disk.size", "By", "Size of the file system.", "ccr.directory");
        Gauge(
            ReadingNames.CertificateSecondsLeft, "ccr.certificate.remaining", "s",
            "Time until the certificate expires.", "ccr.certificate");
        Gauge(ReadingNames.GroupProtected, "ccr.artemis.protected", null, "1 if the group is protected.", "ccr.group");
        Gauge(ReadingNames.Draining, "ccr.draining", null, "1 while the node is drained.");
    }

    private static void PublishOutbox()
    {
        const string Messages = "{message}";
        Gauge(ReadingNames.OutboxBacklog, "ccr.outbox.backlog", Messages, "Messages yet to be sent.", Database);
        Gauge(ReadingNames.OutboxBacklogAgeMs, "ccr.outbox.backlog.age", "s", "Age of the oldest message.", Database);
        Gauge(ReadingNames.OutboxDeadLetters, "ccr.outbox.dead_letters", Messages, "Dead letters.", Database);
        Gauge(ReadingNames.OutboxHeld, "ccr.outbox.held", Messages, "Messages of another copy.", Database);
        Gauge(ReadingNames.OutboxBlocked, "ccr.outbox.blocked", Messages, "Behind a dead or held message.", Database);
        Gauge(
            ReadingNames.CompensationsOverdue, "ccr.outbox.compensations_overdue", Messages,
            "Compensations older than two minutes.", Database);
    }

    private static void PublishConsumers()
    {
        const string Messages = "{message}", Queue = "ccr.queue";
        Gauge(ReadingNames.ConsumerSubscribed, "ccr.consumer.subscribed", null, "0 while the consumer waits.", Queue);
        Gauge(ReadingNames.ConsumerParked, "ccr.consumer.parked", Messages, "Messages in its error queue.", Queue);
        ManagerMeter.Meter.CreateObservableCounter(
            "ccr.consumer.duplicates", () => Observe(ReadingNames.ConsumerDuplicates, Queue), Messages,
            "Duplicates that it has dropped.");
    }

    private static void PublishCounters()
    {
        Counter("ccr.log.flushes", "{flush}", "Flushes of the transaction log.", manager => manager.LogFlushes);
        Counter(
            "ccr.peer.messages", "{message}", "Messages of transactions sent to peers.",
            manager => manager.Lanes.All.Sum(lane => lane.Traffic.MessagesSent));
        ManagerMeter.Meter.CreateObservableCounter(
            "ccr.transaction.ended", Outcomes, Transactions, "An application's transactions that have ended.");
    }

    private static void Gauge(string reading, string name, string? unit, string description, string? subject = null) =>
        ManagerMeter.Meter.CreateObservableGauge(name, () => Observe(reading, subject), unit, description);

    /// <summary>A reading that could not be taken has no series, rather than the value 0.</summary>
    private static IEnumerable<Measurement<double>> Observe(string reading, string? subject)
    {
        double perUnit = reading.EndsWith("Ms", StringComparison.Ordinal) ? 1000 : 1;
        return
            from report in Reports()
            from one in report.Readings
            where one.Name == reading
            select subject is null
                ? new Measurement<double>(one.Value / perUnit, Node(report.Node))
                : new Measurement<double>(one.Value / perUnit, Node(report.Node), new(subject, one.Subject));
    }

    private static void Counter(string name, string unit, string description, Func<ManagerRuntime, long> read) =>
        ManagerMeter.Meter.CreateObservableCounter(
            name,
            () => MetricSources.Managers.Select(one => new Measurement<double>(read(one), Node(one.Self.Node.Value))),
            unit, description);

    /// <summary>
    /// Counts the problems of each kind, including zeros: a backend for pushed metrics keeps a vanished series for
    /// minutes.
    /// </summary>
    private static IEnumerable<Measurement<double>> Problems() =>
        from report in Reports()
        from kind in ProblemKinds.All.Union(report.Problems.Select(problem => problem.Kind))
        from severity in s_severities
        select new Measurement<double>(
            report.Problems.Count(problem => problem.Kind == kind && problem.Level == severity.Level),
            Node(report.Node), new("ccr.kind", kind), new("ccr.severity", severity.Name));

    /// <summary>
    /// Lists the subjects of the kinds that have few. The subjects of other kinds include transaction IDs.
    /// </summary>
    private static IEnumerable<Measurement<double>> Subjects() =>
        from report in Reports()
        from problem in report.Problems.DistinctBy(one => (one.Kind, one.Subject))
        where problem.Subject.Length > 0 && ProblemKinds.IsOfDatabaseOrPeer(problem.Kind)
        select new Measurement<double>(
            1, Node(report.Node), new("ccr.kind", problem.Kind), new("ccr.subject", problem.Subject));

    private static IEnumerable<Measurement<double>> Outcomes() =>
        from application in MetricSources.Applications
        from total in application.Journal().Totals
        group total.Count by (Node: application.Node(), total.Outcome) into same
        select new Measurement<double>(same.Sum(), Node(same.Key.Node), new("ccr.outcome", same.Key.Outcome));

    private static KeyValuePair<string, object?> Node(string name) => new(ManagerMeter.NodeTag, name);

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The metrics belong to the process.")]
    private static NodeHealth[] Reports()
    {
        lock (s_collecting)
        {
            if (s_collected is not { } last || Environment.TickCount64 - last.AtMs > CollectionMs)
            {
                NodeHealth[] reports = MetricSources.Collect();
                s_collected = last = (Environment.TickCount64, reports);
            }

            return last.Reports;
        }
    }
}
