namespace Ccr.Artemis;

/// <summary>The limits and waits between the parts of a group.</summary>
internal static class PartLimits
{
    /// <summary>Octets of packets that may be on their way over one link: half of what may wait to be sent.</summary>
    internal const int WindowOctets = 4 << 20;

    /// <summary>Octets of packets that the home keeps back during a cut.</summary>
    internal const int HeldOctets = 16 << 20;

    /// <summary>How long processes stand and wait for those of other parts.</summary>
    internal static readonly TimeSpan Standing = TimeSpan.FromSeconds(10);

    /// <summary>How long any other step is waited for: less than a manager waits for a vote.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(25);

    /// <summary>A shorter wait is not worth a word to the user.</summary>
    internal static readonly TimeSpan TellAfter = TimeSpan.FromSeconds(2);

    internal static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    /// <summary>How often a part says that it is there, where the group has a backup.</summary>
    internal static readonly TimeSpan AliveEvery = TimeSpan.FromMilliseconds(100);

    /// <summary>After so long without that word the silence begins for which a take-over waits.</summary>
    internal static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(500);

    /// <summary>Between two calls of a home that does not answer.</summary>
    internal static readonly TimeSpan CallAgain = TimeSpan.FromMilliseconds(200);

    /// <summary>True for the exit code of a program that is to go on from a checkpoint (launcher/init.c).</summary>
    internal static bool IsKilled(int exitCode) => exitCode - 128 is > 0 and <= 64 and not (1 or 2 or 13 or 15);
}
