using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>What this process's part of a transaction waits for, and what its other parts have reported.</summary>
/// <param name="transaction">The part.</param>
internal sealed class TransactionPart(OpenTransaction transaction)
{
    /// <summary>An unchanged report is sent again after RepeatMs. A received report expires after ExpiryMs.</summary>
    private const int RepeatMs = 1_000, ExpiryMs = 3_000;

    private readonly Dictionary<long, (WaitReport Report, long AtMs)> _reports = [];
    private WaitReport? _sent;
    private long _sentAtMs;

    public OpenTransaction Transaction => transaction;

    public string Name => field ??= transaction.Name;

    /// <summary>The chains that ended with this part's own waits in the last round.</summary>
    public WaitChain[] Own { get; private set; } = [];

    /// <summary>The chains of the running round.</summary>
    public List<WaitChain> Next { get; } = [];

    /// <summary>The chains that end with the waits of the transaction's other parts.</summary>
    public IEnumerable<WaitChain> Remote => _reports.Values.SelectMany(one => one.Report.Chains);

    /// <summary>Since when another part has waited, or null if none does.</summary>
    public long? WaitsElsewhereSinceMs { get; private set; }

    public bool Waits => Own.Length > 0 || WaitsElsewhereSinceMs is not null;

    public bool HoldsElsewhere => _reports.Values.Any(one => one.Report.Holds);

    /// <inheritdoc cref="WaitReport.Asks"/>
    public bool Asks { get; set; }

    /// <summary>True if the transaction has a connection in this process.</summary>
    public bool Holds { get; set; }

    /// <summary>The error text, while this part has found a cycle whose victim is its transaction.</summary>
    public string? Proposal { get; set; }

    /// <summary>True once this part has sent a <see cref="Proposal"/>.</summary>
    public bool HasProposed { get; private set; }

    /// <summary>True if there is nothing to remember about this part.</summary>
    public bool IsIdle => _reports.Count == 0 && Own.Length == 0 && _sent is null;

    /// <summary>The chains for the transactions that wait for this part's locks or its connection.</summary>
    /// <param name="except">
    /// A wait that those transactions already pass, because they are queued behind it in the server.
    /// </param>
    /// <remarks>A lock's chain starts through the root. Other cycles are left to <see cref="WaitGraph"/>.</remarks>
    public IEnumerable<WaitChain> Offer(ChainedWait? except) => Remote.Concat(
        Own.Where(chain => (chain.IsOfPool || chain.Steps.Count > 1) && chain.Steps[^1].Wait != except?.Id));

    public void Receive(long nowMs)
    {
        foreach (WaitReport report in WaitChannel.Find(transaction.Owner)?.TakeReceived() ?? [])
        {
            _reports[report.Sender] = (report, nowMs);
        }

        foreach ((long sender, (WaitReport report, long atMs)) in _reports)
        {
            if (IsEmpty(report) || nowMs - atMs > ExpiryMs)
            {
                _reports.Remove(sender);
            }
        }

        WaitsElsewhereSinceMs = _reports.Values.Any(one => one.Report.Waits) ? WaitsElsewhereSinceMs ?? nowMs : null;
    }

    public void EndRound()
    {
        Own = ChainedWait.Select(Next);
        Next.Clear();
    }

    /// <summary>
    /// Sends this part's report if it has changed, or is due. An empty report withdraws the last one.
    /// </summary>
    public void Send(long nowMs)
    {
        bool reportsHolding = Holds && _reports.Values.Any(one => one.Report.Asks);
        if (!transaction.HasOtherParts || (_sent is null && Own.Length == 0 && !Asks && !reportsHolding))
        {
            return;
        }

        WaitChannel channel = WaitChannel.Of(transaction.Owner);
        WaitReport report = new(channel.Sender, Own)
        {
            Waits = Own.Length > 0,
            Asks = Asks,
            Holds = reportsHolding,
            Victim = Proposal,
        };
        if (report != _sent || nowMs - _sentAtMs >= RepeatMs)
        {
            HasProposed |= Proposal is not null;
            channel.Send(report);
            (_sent, _sentAtMs) = (IsEmpty(report) ? null : report, nowMs);
        }
    }

    private static bool IsEmpty(WaitReport report) => !report.Waits && !report.Asks && !report.Holds;
}
