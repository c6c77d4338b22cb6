namespace Ccr.Artemis;

/// <summary>The limits and waits between a checkpoint server and its backup.</summary>
internal static class BackupLimits
{
    /// <summary>
    /// Octets of a segment that are asked for at a time: so few that a connection's buffers need not grow for them.
    /// </summary>
    internal const int PartOctets = 64 << 10;

    /// <summary>Octets that are asked for before the first of them are there.</summary>
    internal const int WindowOctets = 1 << 20;

    /// <summary>The newest jacket whose programs this release can go on with.</summary>
    internal const int Jacket = (int)WireWords.GroupVersion;

    /// <summary>How often the backup is told that the program runs.</summary>
    internal static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(1);

    /// <summary>The same where somebody waits for a take-over: the group has doors, or a witness.</summary>
    internal static readonly TimeSpan TellOften = TimeSpan.FromMilliseconds(100);

    /// <summary>For finding and calling the backup: more than a look-up takes while any node is silent.</summary>
    internal static readonly TimeSpan Dialing = TimeSpan.FromSeconds(4);

    /// <summary>
    /// How long a checkpoint may take to come over: less than a manager waits for a vote. What came until then is kept,
    /// so that a large program is there after some tries.
    /// </summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(25);
}
