using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Exchanges wait reports between this process's part of a transaction and its other parts (ADR 0029). A report goes to
/// the root, which sends it to all parts. The channel exists only once a part has waited.
/// </summary>
internal abstract class WaitChannel
{
    private static readonly ConditionalWeakTable<object, WaitChannel> ByOwner = [];

    private readonly ConcurrentDictionary<long, WaitReport> _received = new(1, 2);
    private readonly TaskCompletionSource _victimChosen = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _victim;

    /// <summary>The number of this part in its reports.</summary>
    public long Sender { get; } = Random.Shared.NextInt64();

    /// <summary>The error, once the root has made the transaction the victim of a deadlock.</summary>
    public string? Victim => _victim;

    /// <summary>True if a report has arrived that was not taken yet.</summary>
    public bool HasReceived => !_received.IsEmpty;

    /// <param name="owner">An <see cref="AtomicAction"/> or a <see cref="BranchContext"/>.</param>
    public static WaitChannel Of(object owner) => ByOwner.GetValue(
        owner,
        static one => one is AtomicAction root ? new RootWaitChannel(root) : new BranchWaitChannel((BranchContext)one));

    public static WaitChannel? Find(object owner) => ByOwner.TryGetValue(owner, out WaitChannel? found) ? found : null;

    /// <summary>
    /// Sends this part's report. The report is lost if a node on the path to the root runs an earlier release.
    /// </summary>
    public abstract void Send(WaitReport report);

    /// <summary>Asks the root to make the transaction a victim. The task completes only if the root does.</summary>
    public Task ProposeAsync(string error)
    {
        Send(new WaitReport(Sender, []) { Waits = true, Victim = error });
        return _victimChosen.Task;
    }

    /// <summary>Accepts a report from the manager, on the receiving thread.</summary>
    public virtual void Receive(WaitReport report)
    {
        if (report.Victim is { } error)
        {
            _victim ??= Printable.Of(error);
            _victimChosen.TrySetResult();
        }

        if (report.Sender != Sender && _received.Count < Limits.BranchesPerActionMax)
        {
            _received[report.Sender] = report;
        }
    }

    /// <summary>Removes and returns the latest report of each other part.</summary>
    public IEnumerable<WaitReport> TakeReceived()
    {
        foreach (long sender in _received.Keys)
        {
            if (_received.TryRemove(sender, out WaitReport? report))
            {
                yield return report;
            }
        }
    }

    protected static void Send(ManagerSession? session, WaitNotice notice)
    {
        if (session is { IsLost: false })
        {
            session.Send(notice);
            session.Flush();
        }
    }

    private sealed class BranchWaitChannel(BranchContext branch) : WaitChannel
    {
        public override void Send(WaitReport report) =>
            Send(branch.Session, new WaitNotice(branch.Action, branch.Branch, report));
    }
}
