using Ccr.Databases.Contracts.Standbys;

namespace Ccr.Resources.Xa;

/// <summary>One timeline of a server, and what the next primary has kept of it.</summary>
internal sealed class Reign(ServerTimeline timeline)
{
    private volatile Succession? _end;

    public ServerTimeline Timeline => timeline;

    /// <summary>Null until a standby was promoted in its place.</summary>
    public Succession? End { get => _end; set => _end = value; }
}

/// <summary>What a promoted server has of the timeline before it.</summary>
/// <param name="Timeline">The promoted server's timeline.</param>
/// <param name="Replayed">The position beyond which it has nothing.</param>
/// <param name="Certain">The position up to which it has everything, if it was one of the known standbys.</param>
/// <param name="IsExact">The server has reported <paramref name="Replayed"/> for this very promotion.</param>
internal sealed record Succession(int Timeline, long Replayed, long Certain, bool IsExact)
{
    /// <summary>The server reports only its last recovery, and forgets that at a restart.</summary>
    /// <param name="before">The old primary.</param>
    /// <param name="now">The server that has its address now.</param>
    /// <param name="confirmed">The position that all standbys of the old primary had.</param>
    public static Succession? Of(ServerTimeline before, ServerTimeline now, long confirmed)
    {
        if (!now.IsNumbered)
        {
            return new(now.Number, long.MaxValue, confirmed, IsExact: false);
        }

        bool isExact = now.Number == before.Number + 1 && now.Replayed > 0;
        long replayed = now.Replayed > 0 ? now.Replayed : long.MaxValue;
        return before.Number > 0 && now.Number > before.Number && now.System == before.System
            ? new(now.Number, replayed, isExact ? replayed : Math.Min(replayed, confirmed), isExact)
            : null;
    }
}

/// <summary>How far a write is known to be replicated. The default value knows nothing.</summary>
/// <param name="Reign">The timeline of the write.</param>
/// <param name="Position">A server that has not reached this position may lack the write.</param>
/// <param name="IsRead">The position was read after the write. Otherwise the write may end much later.</param>
/// <param name="IsComplete">No standby was left out.</param>
internal readonly record struct Replication(Reign? Reign, long Position, bool IsRead, bool IsComplete)
{
    /// <summary>A flush can end inside a record only at the end of a page. Replay stops before such a record.</summary>
    private const int PageBytes = 8_192;

    /// <summary>A stamp that precedes the write in the server's log, or null.</summary>
    public Stamp? Before { get; init; }

    /// <summary>A stamp that follows the write. Null unless a standby was left out.</summary>
    public Stamp? After { get; init; }

    public bool LeavesOut => Reign is not null && !IsComplete;

    /// <summary>True if a promoted or restored server may lack the write.</summary>
    public bool MayBeLost => (After ?? Before) is { IsLost: true } || (After is null && Reign?.End is { } end
        && (IsComplete ? Position > end.Replayed && Position % PageBytes != 0 : Position > end.Certain));

    /// <summary>The timeline of a promoted server that certainly has the write, or null.</summary>
    public int? KeptOn =>
        IsRead && !MayBeLost && Reign?.End is { IsExact: true } end && Position <= end.Replayed ? end.Timeline : null;
}
