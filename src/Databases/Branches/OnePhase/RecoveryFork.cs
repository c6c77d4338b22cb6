using System.Text;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// What a server says about the history of a one-phase database. A restore or a forced failover starts a new fork. A
/// decider stores it in a second row, because earlier releases compare the first row with their address.
/// </summary>
/// <param name="Text">Eight hexadecimal digits for the fork, and eight for the database's place.</param>
internal sealed record RecoveryFork(string Text)
{
    /// <summary>Turns the mark of a decider's number into that of this format's rows.</summary>
    private const ulong Format1 = 1UL << 63;
    private const int Digits = 8;

    public static RecoveryFork Of(string fork, string place) => new(HashOf(fork) + HashOf(place));

    /// <summary>The key of a decider's second row.</summary>
    public static ulong KeyOf(ulong number) => number ^ Format1;

    /// <summary>A copy of the files has the same fork, in another place and at another address.</summary>
    public bool Continues(RecoveryFork before, bool hasSameAddress) =>
        this == before || (hasSameAddress && before.Text.StartsWith(Text[..Digits], StringComparison.Ordinal));

    private static string HashOf(string text) => $"{(uint)StableHash.Of64(Encoding.UTF8.GetBytes(text)):x8}";
}
