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

    /// <summary>The first row with a key that this walk has passed without deleting it.</summary>
    private long _firstLeft = long.MaxValue;

    public long After { get; private set; } = after;

    public long Last => last;

    public bool IsSweep => committed is null;

    /// <summary>Why the first row without a proof has to wait.</summary>
    public string? WhyUnproven { get; set; }

    public bool IsOver => After >= last;

    /// <summary>A message could have been sent, but an earlier one of its key could not.</summary>
    public bool HasLeftReady { get; private set; }

    public bool IsOfCommitted(OutboxRow row) => committed!.Contains(row.Action);

    /// <summary>
    /// The lowest number, before this page, that an earlier message of one of its keys can have. A sweep has seen all
    /// such messages of other transactions: they had committed when the row got its number, which is not above
    /// <see cref="Last"/>. The bound keeps a long backlog from searching the index entries of all deleted rows.
    /// </summary>
    public long FirstPredecessorOf(IEnumerable<OutboxRow> page) => !IsSweep ? 1
        : page.Where(row => row.KeyHash is not null).Select(row => row.FirstSeq).Append(_firstLeft).Min();

    /// <summary>Returns the rows to send, in order. A row that stays keeps the later ones of its key.</summary>
    /// <param name="page">All rows of a range.</param>
    /// <param name="blocked">The keys that have a row before that range. More are added.</param>
    /// <param name="isReady">True if nothing but its key keeps a row.</param>
    public List<OutboxRow> Choose(List<OutboxRow> page, HashSet<long> blocked, Func<OutboxRow, bool> isReady)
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
                HasLeftReady |= !IsSweep || row.AgeMs < OutboxRelay.SweepMs;
            }
            else
            {
                chosen.Add(row);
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
        HashSet<long> rejected = [.. result.Rejected.Select(one => one.Row.Seq)];
        After = chosen.Find(row => !result.Confirmed.Contains(row.Seq) && !rejected.Contains(row.Seq)) is { } untried
            ? untried.Seq - 1
            : page.Count < OutboxTable.PageRows ? last : page[^1].Seq;
        if (page.Find(row => row.Seq <= After && row.KeyHash is not null && !result.Confirmed.Contains(row.Seq))
            is { } left)
        {
            _firstLeft = Math.Min(_firstLeft, left.Seq);
        }
    }
}
