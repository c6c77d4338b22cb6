using System.Globalization;

namespace Ccr.Clustering;

/// <summary>Figures from a member's page /metrics. Its API has the quota only since 3.6, and no compaction.</summary>
/// <param name="RaftIndex">At most that of the last committed entry.</param>
/// <param name="Revision">The current one.</param>
/// <param name="Bytes">The size of its database file, to which the quota applies.</param>
/// <param name="QuotaBytes">Not positive where it has none.</param>
/// <param name="HasCompacted">False until the first compaction.</param>
internal sealed record EtcdMetrics(long RaftIndex, long Revision, long Bytes, long QuotaBytes, bool HasCompacted)
{
    /// <summary>Null for a page that is not that of an etcd server.</summary>
    public static EtcdMetrics? Parse(string? page)
    {
        Dictionary<string, long> values = new(StringComparer.Ordinal);
        foreach (string line in (page ?? "").Split('\n'))
        {
            if (line.StartsWith("etcd_", StringComparison.Ordinal) && line.Split(' ') is [string name, string text]
                && double.TryParse(text, CultureInfo.InvariantCulture, out double value))
            {
                values[name] = (long)value;
            }
        }

        return values.TryGetValue("etcd_server_proposals_applied_total", out long applied)
            && values.TryGetValue("etcd_debugging_mvcc_current_revision", out long revision)
                ? new EtcdMetrics(
                    applied,
                    revision,
                    values.GetValueOrDefault("etcd_mvcc_db_total_size_in_bytes"),
                    values.GetValueOrDefault("etcd_server_quota_backend_bytes"),
                    values.GetValueOrDefault("etcd_debugging_mvcc_compact_revision", 1) > 0)
                : null;
    }
}
