namespace Ccr.Demo.Messages;

/// <summary>What a campaign found at its end.</summary>
/// <param name="Accepted">The orders that must have taken effect.</param>
/// <param name="Declined">The orders that were rolled back.</param>
/// <param name="Wrong">The orders whose rows are missing, repeated, or left by a rollback, in either database.</param>
/// <param name="Replied">The accepted orders whose reply arrived.</param>
/// <param name="Repeated">Further copies of replies. Delivery is at least once, so they are allowed.</param>
/// <param name="Unwanted">Replies to declined orders, and copies with another message ID.</param>
/// <param name="Early">Replies that arrived before their rows were visible in both databases.</param>
public sealed record Tally(int Accepted, int Declined, int Wrong, int Replied, int Repeated, int Unwanted, int Early)
{
    public bool Holds => (Wrong, Replied, Unwanted, Early) == (0, Accepted, 0, 0);
}
