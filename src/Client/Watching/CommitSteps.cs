using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client.Watching;

/// <summary>
/// Records the requests and responses between an application and its databases that end one transaction, for the
/// console's sequence chart. No manager sees these steps. They are recorded only while the console is open, or the
/// transaction is traced.
/// </summary>
internal sealed class CommitSteps(AtomicActionId action)
{
    private const string Application = "client", Server = "server ";

    private static ConditionalWeakTable<IApplicationBranch, CommitSteps>? s_followed;

    private readonly List<TraceEvent> _events = [];

    public IReadOnlyList<TraceEvent> Events
    {
        get
        {
            lock (_events)
            {
                return [.. _events];
            }
        }
    }

    /// <summary>Each request to which a database has responded, with that response.</summary>
    public IEnumerable<(string Database, TraceEvent Request, TraceEvent Response)> Exchanges =>
        from database in Events.GroupBy(one => one.From == Application ? one.To : one.From)
        from pair in database.Zip(database.Skip(1))
        where pair.First.From == Application && pair.Second.From != Application
        select (database.Key[Server.Length..], pair.First, pair.Second);

    /// <summary>Records a request to a branch. Returns null unless the branch is followed.</summary>
    public static CommitSteps? Sent(IApplicationBranch branch, string request)
    {
        if (!(TransactionFeed.IsWatched || CcrTelemetry.Source.HasListeners()) || s_followed is null
            || !s_followed.TryGetValue(branch, out CommitSteps? steps))
        {
            return null;
        }

        steps.Add(Application, LabelOf(branch), request);
        return steps;
    }

    public void Follow(IApplicationBranch branch)
    {
        LazyInitializer.EnsureInitialized(ref s_followed, static () => []).AddOrUpdate(branch, this);
        Add(Application, LabelOf(branch), "Begin");
    }

    public void Received(IApplicationBranch branch, Enum response) =>
        Add(LabelOf(branch), Application, response.ToString());

    public void Received(IApplicationBranch branch, AloneEnd end) => Add(
        LabelOf(branch), Application,
        end.IsDeclined ? "Declined"
            : end.Committed switch { true => "Committed", false => "RolledBack", _ => "Unknown" });

    /// <summary>Reports the transaction to the console. A null outcome means that the outcome is unknown.</summary>
    public void End(CcrOutcome? outcome, TimeSpan duration)
    {
        Outcome end = outcome is null ? Outcome.InDoubt : outcome.IsCommitted ? Outcome.Committed : Outcome.RolledBack;
        Add(Application, Application, outcome?.Refusal is { } why ? $"{end} ({why.Code})" : $"{end}");
        TransactionFeed.Publish(new EndedTransaction(action, FeedRole.Application, end, duration.TotalSeconds, this));
    }

    private static string LabelOf(IApplicationBranch branch) => Server + branch.Database;

    private void Add(string from, string to, string what)
    {
        long nowUs = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        lock (_events)
        {
            _events.Add(new TraceEvent(action, nowUs, action.Owner.Node, from, to, what));
        }
    }
}
