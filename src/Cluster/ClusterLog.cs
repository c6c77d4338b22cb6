using Microsoft.Extensions.Logging;

namespace Ccr.Clustering;

internal static partial class ClusterLog
{
    /// <summary>etcd does not answer, or rejects requests.</summary>
    /// <remarks>Run <c>etcdctl endpoint status</c>. Do not restore a snapshot while a majority can come back.</remarks>
    [LoggerMessage(800, LogLevel.Warning, "{Reason}")]
    public static partial void EtcdUnavailable(ILogger logger, string reason);

    /// <summary>etcd answers again.</summary>
    [LoggerMessage(801, LogLevel.Information, "etcd is available again.")]
    public static partial void EtcdAvailable(ILogger logger);

    /// <summary>etcd has lost writes, as after a restore.</summary>
    /// <remarks>Run <c>ccrctl cluster</c>. Do not stop running nodes: they write their logs again.</remarks>
    [LoggerMessage(802, LogLevel.Error, "etcd is an old copy: {Evidence}. Running nodes write their logs again. No "
        + "other log is used until 'ccrctl cluster accept NODE' says so.")]
    public static partial void EtcdIsOldCopy(ILogger logger, string evidence);

    /// <summary>This node recovers a lost one.</summary>
    /// <remarks>Run <c>ccrctl cluster</c>. Do not resolve its transactions manually.</remarks>
    [LoggerMessage(803, LogLevel.Warning, "{Holder} has taken over {Node} in epoch {Epoch}, because {Reason}.")]
    public static partial void NodeTakenOver(ILogger logger, string holder, string node, uint epoch, string reason);

    /// <summary>This node no longer holds its log in etcd.</summary>
    /// <remarks>Run <c>ccrctl cluster</c>.</remarks>
    [LoggerMessage(804, LogLevel.Warning, "{Reason}")]
    public static partial void ClusterSlotLost(ILogger logger, string reason);

    /// <summary>This node cannot take its log in etcd yet.</summary>
    /// <remarks>Run <c>ccrctl cluster</c>. Do not delete its keys.</remarks>
    [LoggerMessage(805, LogLevel.Warning, "{Reason}")]
    public static partial void ClusterSlotNotTaken(ILogger logger, string reason);

    /// <summary>A large batch is written in parts.</summary>
    [LoggerMessage(806, LogLevel.Information, "A batch exceeds etcd's request limit. Parts now have {Bytes} bytes.")]
    public static partial void EtcdBatchSplit(ILogger logger, int bytes);

    /// <summary>The members are read again after a compaction.</summary>
    [LoggerMessage(807, LogLevel.Information, "etcd has compacted the watched revision. The members are read again.")]
    public static partial void EtcdWatchCompacted(ILogger logger);
}
