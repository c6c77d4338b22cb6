using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// One scan over a range of the outbox, a page at a time. It decides which rows of a page may be sent, and does no I/O.
/// </summary>
/// <param name="after">The range begins after this sequence number.</param>
/// <param name="last">The last sequence number of the range. That row was committed before the scan began.</param>
/// <param name="committed">
/// The transactions that this process has just seen commit. Only their messages are sent. Null for a sweep, which
/// considers all messages.
/// </param>
internal sealed class OutboxPass(long after, long last, IReadOnlySet<string>? committed)
{
    private const long PageBytes = 8 * 1024 * 1024;
    private const int PageRowsMin = 16;

    /// <summary>The first row with a key that this scan has passed without deleting it.</summary>
    private long _firstLeft = long.MaxValue;

    public long After { get; private set; } = after;

    public long Last => last;

    public bool IsSweep => committed is null;

    /// <summary>
    /// True for a sweep that begins in the middle, at the messages of a destination that had to wait.
    /// </summary>
    public bool IsResumed { get; init; }

    /// <summary>
    /// True for a sweep for messages of this process. The relay finishes such a sweep before it stops.
    /// </summary>
    public bool IsOwed { get; init; }

    public bool HasSent { get; private set; }

    /// <summary>
    /// The size of the next page. It stays close to what can be sent, because MariaDB reads the bodies of all rows of a
    /// page.
    /// </summary>
    public int PageRows { get; private set; } = OutboxTable.PageRows;

    /// <summary>Why the first row whose transaction is not known to have finished has to wait.</summary>
    public string? WhyUnproven { get; set; }

    public bool IsOver => After >= last;

    /// <summary>True if a ready message was skipped only because an earlier message of its key was not sent.</summary>
    public bool HasLeftReady { get; set; }

    public bool IsJustCommitted(OutboxRow row) => committed!.Contains(row.Action);

    /// <summary>
    /// The lowest sequence number, before this page, that an earlier message with one of the page's keys can have. A
    /// sweep has already seen all such messages of other transactions. They had committed when the page's row got its
    /// number, which is not above <see cref="Last"/>. With a long backlog, this bound avoids searching the index
    /// entries of all deleted rows.
    /// </summary>
    public long FirstPredecessorOf(IEnumerable<OutboxRow> page) => !IsSweep || IsResumed ? 1
        : page.Where(row => row.KeyHash is not null).Select(row => row.FirstSeq).Append(_firstLeft).Min();

    /// <summary>Returns the rows to send, in order. A row that is not sent blocks the later rows of its key.</summary>
    /// <param name="page">All rows of a range.</param>
    /// <param name="blocked">The keys that have a row before that range. More are added.</param>
    /// <param name="isReady">Returns true if only its key or its destination can still block a row.</param>
    /// <param name="destinations">Knows which destinations have to wait.</param>
    public List<OutboxRow> Choose(
        List<OutboxRow> page, HashSet<long> blocked, Func<OutboxRow, bool> isReady, Destinations destinations)
    {
        List<OutboxRow> chosen = [];
        foreach (OutboxRow row in page)
        {
            if (!isReady(row))
            {
                _ = row.KeyHash is { } key && blocked.Add(key);
            }
            else if (row.KeyHash is { } key && blocked.Contains(key))
            {
                HasLeftReady |= (!IsSweep || row.AgeMs < OutboxRelay.SweepMs) && !destinations.IsWaiting(row);
            }
            else if (destinations.Admit(row, IsSweep))
            {
                chosen.Add(row);
            }
            else if (row.KeyHash is { } waiting)
            {
                blocked.Add(waiting);
            }
        }

        return chosen;
    }

    /// <summary>The first of the chosen rows, up to the limit of bytes in memory.</summary>
    public static List<OutboxRow> Fitting(List<OutboxRow> chosen)
    {
        long bytes = 0;
        return [.. chosen.TakeWhile((row, index) => (bytes += row.BodyBytes) <= PageBytes || index == 0)];
    }

    /// <summary>Moves past a page, but not past a chosen row that was not tried.</summary>
    public void Advance(List<OutboxRow> page, List<OutboxRow> chosen, Delivered result)
    {
        After = result.Untried(chosen).FirstOrDefault() is { } untried ? untried.Seq - 1
            : page.Count < PageRows ? last : page[^1].Seq;
        PageRows = Math.Clamp(2 * page.Count(row => row.Seq <= After), PageRowsMin, OutboxTable.PageRows);
        HasSent |= result.Confirmed.Count > 0;
        if (page.Find(row => row.Seq <= After && row.KeyHash is not null && !result.Confirmed.Contains(row.Seq))
            is { } left)
        {
            _firstLeft = Math.Min(_firstLeft, left.Seq);
        }
    }
}
