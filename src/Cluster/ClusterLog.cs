using Microsoft.Extensions.Logging;

namespace Ccr.Clustering;

internal static partial class ClusterLog
{
    [LoggerMessage(800, LogLevel.Warning, "{Reason}")]
    public static partial void EtcdUnavailable(ILogger logger, string reason);

    [LoggerMessage(801, LogLevel.Information, "etcd is available again.")]
    public static partial void EtcdAvailable(ILogger logger);

    [LoggerMessage(802, LogLevel.Error, "etcd is an old copy: {Evidence}. Running nodes write their logs again. No "
        + "other log is used until 'ccrctl cluster accept' says so.")]
    public static partial void EtcdIsOldCopy(ILogger logger, string evidence);

    [LoggerMessage(803, LogLevel.Warning, "{Holder} has taken over {Node} in epoch {Epoch}, because {Reason}.")]
    public static partial void NodeTakenOver(ILogger logger, string holder, string node, uint epoch, string reason);

    [LoggerMessage(804, LogLevel.Warning, "{Reason}")]
    public static partial void ClusterSlotLost(ILogger logger, string reason);

    [LoggerMessage(805, LogLevel.Warning, "{Reason}")]
    public static partial void ClusterSlotNotTaken(ILogger logger, string reason);

    [LoggerMessage(806, LogLevel.Information, "A batch exceeds etcd's request limit. Parts now have {Bytes} bytes.")]
    public static partial void EtcdBatchSplit(ILogger logger, int bytes);

    [LoggerMessage(807, LogLevel.Information, "etcd has compacted the watched revision. The members are read again.")]
    public static partial void EtcdWatchCompacted(ILogger logger);

    [LoggerMessage(808, LogLevel.Warning, "{Url} has no TLS: anybody on the network can change the log. Use https.")]
    public static partial void EtcdWithoutTls(ILogger logger, string url);
}
