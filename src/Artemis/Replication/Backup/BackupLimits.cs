namespace Ccr.Artemis;

/// <summary>The limits and timeouts between a checkpoint server and its backup.</summary>
internal static class BackupLimits
{
    /// <summary>
    /// Bytes of a segment that are asked for at a time: so few that a connection's buffers need not grow for them.
    /// </summary>
    internal const int ChunkBytes = 64 << 10;

    /// <summary>Bytes that are asked for before the first of them are there.</summary>
    internal const int WindowBytes = 1 << 20;

    /// <summary>Bytes that follow a direct commit without a request: half of what a connection may queue.</summary>
    internal const int PushBytes = 4 << 20;

    /// <summary>The newest jacket version that this release can resume. A primary of 0.7.0 warns without it.</summary>
    internal const int Jacket = (int)JacketProtocol.GroupVersion;

    /// <summary>How often the backup gets a heartbeat.</summary>
    internal static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>The same for a group with doors or a witness, where a failover has to be fast.</summary>
    internal static readonly TimeSpan FastHeartbeatInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// For locating and connecting to the backup. It is longer than a lookup takes while a node is silent.
    /// </summary>
    internal static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);

    /// <summary>
    /// How long a checkpoint may take to come over: less than a manager waits for a vote. What came until then is kept,
    /// so that a large program is there after some tries.
    /// </summary>
    internal static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(25);
}
