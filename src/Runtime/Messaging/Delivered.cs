using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>The result of sending the rows of one page. Rows that are in none of the lists were not sent.</summary>
internal sealed class Delivered
{
    public HashSet<long> Confirmed { get; } = [];

    public List<Rejection> Rejected { get; } = [];

    /// <summary>The rows whose send is still in flight after the page has ended.</summary>
    public List<OutboxRow> InFlight { get; } = [];

    /// <summary>Why nothing more can be sent for now, or null.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The error of a failing destination, if the whole broker may be down. Otherwise null.</summary>
    public Exception? Outage { get; set; }

    /// <summary>The destinations that have just turned out to fail while others work.</summary>
    public List<Destination> Failing { get; } = [];

    /// <summary>True if a destination works again, so its other messages can follow.</summary>
    public bool HasRecovered { get; set; }

    public IEnumerable<OutboxRow> Untried(IEnumerable<OutboxRow> rows)
    {
        HashSet<OutboxRow> tried = [.. Rejected.Select(one => one.Row), .. InFlight];
        return rows.Where(row => !Confirmed.Contains(row.Seq) && !tried.Contains(row));
    }
}
