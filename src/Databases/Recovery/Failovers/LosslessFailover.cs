using System.Globalization;
using System.Text;

namespace Ccr.Resources.Databases;

/// <summary>
/// A server has gone from one timeline to another, and has lost no confirmed write (ADR 0030). So it has not
/// reused the transaction ID of a branch that was prepared before.
/// </summary>
/// <param name="From">The old timeline; 0 for any earlier one.</param>
/// <param name="To">The new timeline.</param>
internal sealed record LosslessFailover(long From, long To)
{
    public const string StateName = "failover";

    /// <summary>The encoded value for a slot's state. The first word is the format's version.</summary>
    public string Value => Convert.ToBase64String(
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"1 {From} {To}")));

    /// <summary>
    /// Returns the failover that another replica has proven for a slot, or that an operator has accepted. Otherwise
    /// returns null.
    /// </summary>
    public static LosslessFailover? Of(SlotRow row, Func<long> readTimeline) =>
        row.Origin == SlotRow.Accepted ? new LosslessFailover(0, readTimeline())
        : row.WordsOf(StateName) is ["1", string from, string to, ..]
            && long.TryParse(from, CultureInfo.InvariantCulture, out long before)
            && long.TryParse(to, CultureInfo.InvariantCulture, out long after)
            ? new LosslessFailover(before, after)
            : null;

    public bool Covers(long timeline) => From == timeline || (From == 0 && timeline < To);
}
