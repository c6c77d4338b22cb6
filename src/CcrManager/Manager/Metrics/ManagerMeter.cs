using System.Diagnostics.Metrics;
using Ccr.AtomicActions;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <summary>The meter of all managers in this process, and what they record for each transaction.</summary>
internal static class ManagerMeter
{
    public const string NodeTag = "ccr.node";

    public static Meter Meter { get; } =
        new(CcrTelemetry.Name, typeof(ManagerMeter).Assembly.GetName().Version?.ToString(3));

    private static Histogram<double> Duration { get; } = Meter.CreateHistogram(
        "ccr.transaction.duration", "s", "Time from a transaction's arrival at the manager to its end there.", null,
        CcrTelemetry.Seconds);

    /// <summary>Called on a lane's thread.</summary>
    public static void Record(string node, in ActionEnded ended)
    {
        double seconds = ended.DurationUs / 1e6;
        RecordDuration(node, ended.IsRoot, ended.Outcome == Outcome.Committed, seconds);
        try
        {
            TransactionFeed.Publish(new EndedTransaction(
                ended.Action, ended.IsRoot ? FeedRole.Root : FeedRole.Subordinate, ended.Outcome, seconds));
        }
        catch (Exception)
        {
            // A listener is foreign code. Its failure must not stop the manager.
        }
    }

    public static void RecordDuration(string node, bool isRoot, bool isCommitted, double seconds)
    {
        try
        {
            Duration.Record(
                seconds, new(NodeTag, node), new("ccr.role", isRoot ? "root" : "subordinate"),
                new("ccr.outcome", isCommitted ? "committed" : "rolled_back"));
        }
        catch (Exception)
        {
            // A listener's failure must not look like the failure of a committed transaction.
        }
    }
}
