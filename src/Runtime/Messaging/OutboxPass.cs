using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// One walk over a range of the outbox, a page at a time. It decides which rows of a page may be sent, and does no I/O.
/// </summary>
/// <param name="after">The range begins after this number.</param>
/// <param name="last">It ends with this one, which was committed before the walk began.</param>
/// <param name="committed">
/// The transactions that this process has just seen commit, whose messages alone are sent. Null for a sweep.
/// </param>
internal sealed class OutboxPass(long after, long last, IReadOnlySet<string>? committed)
{
    private const long PageBytes = 8 * 1024 * 1024;
    private const int PageRowsMin = 16;

    /// <summary>The first row with a key that this walk has passed without deleting it.</summary>
    private long _firstLeft = long.MaxValue;

    public long After { get; private set; } = after;

    public long Last => last;

    public bool IsSweep => committed is null;

    /// <summary>A sweep that begins in the middle, where a destination that had to wait has its messages.</summary>
    public bool IsResumed { get; init; }

    /// <summary>A sweep for messages of this process, which it finishes before it stops.</summary>
    public bool IsOwed { get; init; }

    public bool HasSent { get; private set; }

    /// <summary>MariaDB reads the bodies of all rows of a page, so few more are read than can be sent.</summary>
    public int PageRows { get; private set; } = OutboxTable.PageRows;

    /// <summary>Why the first row without a proof has to wait.</summary>
    public string? WhyUnproven { get; set; }

    public bool IsOver => After >= last;

    /// <summary>A message could have been sent, but an earlier one of its key could not.</summary>
    public bool HasLeftReady { get; set; }

    public bool IsOfCommitted(OutboxRow row) => committed!.Contains(row.Action);

    /// <summary>
    /// The lowest number, before this page, that an earlier message of one of its keys can have. A sweep has seen all
    /// such messages of other transactions: they had committed when the row got its number, which is not above
    /// <see cref="Last"/>. The bound keeps a long backlog from searching the index entries of all deleted rows.
    /// </summary>
    public long FirstPredecessorOf(IEnumerable<OutboxRow> page) => !IsSweep || IsResumed ? 1
        : page.Where(row => row.KeyHash is not null).Select(row => row.FirstSeq).Append(_firstLeft).Min();

    /// <summary>Returns the rows to send, in order. A row that stays keeps the later ones of its key.</summary>
    /// <param name="page">All rows of a range.</param>
    /// <param name="blocked">The keys that have a row before that range. More are added.</param>
    /// <param name="isReady">True if only its key or its destination can keep a row.</param>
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

    /// <summary>The first of the chosen rows, as many as may be in memory at a time.</summary>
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
