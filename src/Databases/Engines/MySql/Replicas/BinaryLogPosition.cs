using System.Globalization;

namespace Ccr.Databases.Engines.MySql.Replicas;

/// <summary>Turns a place in one server's binary log into a number that grows with the log. 0 means unknown.</summary>
internal static class BinaryLogPosition
{
    private const int OffsetBits = 40;

    /// <param name="file">A name such as binlog.000017.</param>
    /// <param name="offset">The offset in that file.</param>
    public static long OfFile(string file, string offset) =>
        NumberOf(file[(file.LastIndexOf('.') + 1)..]) is > 0 and long number
            ? (number << OffsetBits) + NumberOf(offset)
            : 0;

    /// <summary>
    /// MariaDB's InnoDB binary log has no offsets. A replica has a prefix of that log, so the sum of the sequence
    /// numbers grows with it. Domains that only the replica has do not count.
    /// </summary>
    /// <param name="position">A list such as 0-1-57,1-2-3.</param>
    /// <param name="primary">The primary's list. No domain counts for more than it has there.</param>
    public static long OfGtids(string position, string primary)
    {
        Dictionary<string, long> reached = SequencesOf(position);
        return 1 + SequencesOf(primary).Sum(one => Math.Min(one.Value, reached.GetValueOrDefault(one.Key)));
    }

    private static Dictionary<string, long> SequencesOf(string gtids) => gtids
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        .Select(one => one.Split('-')).ToDictionary(one => one[0], one => NumberOf(one[^1]));

    private static long NumberOf(string digits) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : 0;
}
