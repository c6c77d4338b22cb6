using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>What became of the rows of one page. Those that are in no list were not sent.</summary>
internal sealed class Delivered
{
    public HashSet<long> Confirmed { get; } = [];

    public List<Rejection> Rejected { get; } = [];

    /// <summary>The rows of calls that go on after the page.</summary>
    public List<OutboxRow> UnderWay { get; } = [];

    /// <summary>Why nothing more can be sent for now, or null.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The error of a destination that may be down with all others, or null.</summary>
    public Exception? Outage { get; set; }

    /// <summary>The destinations that have just turned out to fail while others work.</summary>
    public List<Destination> Failing { get; } = [];

    /// <summary>A destination works again, so its other messages can follow.</summary>
    public bool HasRecovered { get; set; }

    public IEnumerable<OutboxRow> Untried(IEnumerable<OutboxRow> rows)
    {
        HashSet<OutboxRow> tried = [.. Rejected.Select(one => one.Row), .. UnderWay];
        return rows.Where(row => !Confirmed.Contains(row.Seq) && !tried.Contains(row));
    }
}
