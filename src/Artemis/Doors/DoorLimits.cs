namespace Ccr.Artemis;

/// <summary>The limits and timeouts of the door process and of its supervisor.</summary>
internal static class DoorLimits
{
    /// <summary>Connections at a time; one more is reset.</summary>
    internal const int ConnectionsMax = 16_384;

    /// <summary>
    /// The buffer of a connection in each direction. A full buffer blocks the sender until a checkpoint.
    /// </summary>
    internal const int ConnectionBytes = 8 << 20;

    /// <summary>Kept for all together, before each has only <see cref="ScarceBytes"/>.</summary>
    internal const long AllBytes = 256 << 20;

    internal const int ScarceBytes = 32 << 10;

    /// <summary>How often the door checks what no socket event reports.</summary>
    internal static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long the door keeps its connections and the address while the group has no checkpoint server.
    /// </summary>
    internal static readonly TimeSpan RestartTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long responses wait while the program cannot be checkpointed.</summary>
    internal static readonly TimeSpan RejectionTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long one that was never opened waits for a server.</summary>
    internal static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long a client that has received everything may keep sending before it is reset.</summary>
    internal static readonly TimeSpan Linger = TimeSpan.FromSeconds(5);

    /// <summary>How long a restart waits for the rest of what the killed program had written.</summary>
    internal static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a checkpoint server waits for a door to start, and for each response.</summary>
    internal static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(30);
}
