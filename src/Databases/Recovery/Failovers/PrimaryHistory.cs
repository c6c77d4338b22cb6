using System.Collections.Immutable;

namespace Ccr.Resources.Databases;

/// <summary>One reading of a primary, by the store's heartbeat or by a <see cref="FailoverWatch"/>.</summary>
/// <param name="Timeline">The server's timeline, or 0 if that is not known.</param>
/// <param name="IsSynchronous">Commits wait for every standby that is connected.</param>
/// <param name="Standbys">The names of the connected standbys. Several can have the same name.</param>
internal sealed record PrimaryReading(long Timeline, bool IsSynchronous, IReadOnlyList<string> Standbys)
{
    /// <summary>The WAL position. The store has its heartbeat instead.</summary>
    public long Position { get; init; }

    /// <summary>
    /// The reservation from before this reading. A server that has reached the reading has replayed the reservation.
    /// </summary>
    public OidReservation? Reserved { get; init; }
}

/// <summary>
/// What a process has read from the primaries at one address. It forgets no standby, because a standby that has left
/// can return and be promoted before the next reading.
/// </summary>
internal sealed record PrimaryHistory
{
    public static PrimaryHistory Empty { get; } = new();

    public PrimaryReading? Last { get; private init; }

    /// <summary>
    /// True if commits waited for every standby that any reading has seen. A standby of an earlier timeline may be
    /// missing, because it is the primary now. The old primary then has to take its place.
    /// </summary>
    public bool WaitsForEveryStandby => Last is { IsSynchronous: true, Standbys.Count: > 0 }
        && Last.Standbys.Count >= MostOnOneTimeline && Seen.Except(Numbered(Last.Standbys)).Count <= 1;

    private PrimaryReading? Previous { get; init; }

    /// <summary>The last timeline that was known.</summary>
    private long Timeline { get; init; }

    private ImmutableHashSet<(string Name, int Number)> Seen { get; init; } = [];

    private ImmutableHashSet<(string Name, int Number)> SeenOnTimeline { get; init; } = [];

    private int MostOnOneTimeline { get; init; }

    /// <summary>Adds a reading.</summary>
    /// <param name="reading">The new reading.</param>
    /// <param name="keepsLast">True if a server that has reached only the reading before it still counts.</param>
    public PrimaryHistory With(PrimaryReading reading, bool keepsLast = false)
    {
        (string, int)[] standbys = Numbered(reading.Standbys);
        bool isNewTimeline = Timeline > 0 && reading.Timeline > 0 && reading.Timeline != Timeline;
        ImmutableHashSet<(string, int)> onTimeline = isNewTimeline ? [.. standbys] : SeenOnTimeline.Union(standbys);
        return new()
        {
            Last = reading,
            Previous = keepsLast && !isNewTimeline ? Last : null,
            Timeline = reading.Timeline > 0 ? reading.Timeline : Timeline,
            Seen = Seen.Union(standbys),
            SeenOnTimeline = onTimeline,
            MostOnOneTimeline = Math.Max(MostOnOneTimeline, onTimeline.Count),
        };
    }

    /// <summary>Returns the latest reading that a promoted server has reached, or null.</summary>
    /// <param name="replayed">The WAL position at which that server's recovery ended.</param>
    public PrimaryReading? ReachedAt(long replayed) =>
        Array.Find([Last, Previous], one => one is not null && one.Position <= replayed);

    /// <summary>Tells apart the standbys of one reading that have the same name.</summary>
    private static (string, int)[] Numbered(IReadOnlyList<string> names) =>
        [.. names.Select((name, at) => (name, names.Take(at).Count(earlier => earlier == name)))];
}
