using System.Globalization;

namespace Ccr.Resources.Databases;

/// <summary>
/// A block of object IDs that a PostgreSQL primary has reserved in its WAL. A standby continues after the block. Only
/// a shutdown checkpoint gives the unused IDs back. So a promoted standby that assigns one of them has replayed the
/// clean shutdown of its primary. Any user can check that (ADR 0030).
/// </summary>
/// <param name="Started">The start time of the server. A reservation ends when the server stops.</param>
/// <param name="Assigned">An ID that the server has assigned.</param>
/// <param name="End">The first ID after the block; 0 where that is not known.</param>
internal sealed record OidReservation(string Started, long Assigned, long End)
{
    /// <summary>An empty large object is the cheapest way to get an ID. The same statement deletes it.</summary>
    public const string Query = """
        SELECT concat_ws('/', extract(epoch FROM pg_catalog.pg_postmaster_start_time()), assigned, next_oid,
            timeline_id, current_setting('server_version_num'), pg_catalog.lo_unlink(assigned))
        FROM pg_catalog.lo_create(0) assigned, pg_catalog.pg_control_checkpoint()
        """;

    /// <summary>VAR_OID_PREFETCH and FirstNormalObjectId, in the versions up to <see cref="CheckedMajor"/>.</summary>
    public const int BlockSize = 8_192, FirstOid = 16_384;

    private const int CheckedMajor = 18;

    /// <summary>Parses the result of <see cref="Query"/>. Returns null if the server has rejected the query.</summary>
    public static OidReservation? Parse(string result, long timeline)
    {
        if (result.Split('/') is not [string started, .. { Length: 5 } words])
        {
            return null;
        }

        long[] numbers = Array.ConvertAll(words, word => long.Parse(word, CultureInfo.InvariantCulture));
        (long assigned, long boundary) = (numbers[0], Math.Max(numbers[1], FirstOid));

        // A checkpoint of this timeline has the start or the end of a block. A wraparound shifts the blocks.
        long end = numbers[2] != timeline || assigned < boundary - BlockSize ? 0
            : assigned < boundary ? boundary
            : numbers[3] / 10_000 > CheckedMajor ? 0
            : assigned + BlockSize - ((assigned - boundary) % BlockSize);
        return new OidReservation(started, assigned, end);
    }

    /// <summary>
    /// True if a result of <see cref="Query"/> comes from the later server start <paramref name="started"/>, and has an
    /// ID of this block.
    /// </summary>
    public bool IsContinuedBy(string result, string started, long timeline) =>
        Parse(result, timeline) is { } now && now.Started == started && started != Started && Contains(now.Assigned);

    /// <summary>True for an ID of the block that was still unused.</summary>
    public bool Contains(long oid) => Assigned < oid && oid < End;
}
