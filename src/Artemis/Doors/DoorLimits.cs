namespace Ccr.Artemis;

/// <summary>The limits and waits of a door.</summary>
internal static class DoorLimits
{
    /// <summary>Connections at a time; one more is reset.</summary>
    internal const int ConnectionsMost = 16_384;

    /// <summary>Kept for a connection in each direction: who sends more waits for a checkpoint.</summary>
    internal const int ConnectionOctets = 8 << 20;

    /// <summary>Kept for all together, before each has only <see cref="ScarceOctets"/>.</summary>
    internal const long AllOctets = 256 << 20;

    internal const int ScarceOctets = 32 << 10;

    /// <summary>How often the door looks at what no socket tells it.</summary>
    internal static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(250);

    /// <summary>How long it keeps connections, and the address, while nobody serves the group.</summary>
    internal static readonly TimeSpan RestartPatience = TimeSpan.FromMinutes(1);

    /// <summary>How long one that was never opened waits for a server.</summary>
    internal static readonly TimeSpan OpenPatience = TimeSpan.FromSeconds(10);

    /// <summary>How long a caller who has had all and the end may go on sending before he is reset.</summary>
    internal static readonly TimeSpan Linger = TimeSpan.FromSeconds(5);

    /// <summary>How long a restart waits for the rest of what the killed program had written.</summary>
    internal static readonly TimeSpan RestPatience = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a checkpoint server waits for a door that starts, and for each of its answers.</summary>
    internal static readonly TimeSpan AnswerPatience = TimeSpan.FromSeconds(30);
}
