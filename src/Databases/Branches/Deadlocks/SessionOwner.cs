using System.Globalization;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>A transaction as all replicas see it.</summary>
/// <param name="Began">UTC ticks.</param>
/// <param name="Name">The transaction's ID.</param>
/// <param name="IsCommitting">True if the transaction has begun to prepare, and cannot be a victim.</param>
internal sealed record WaitingTransaction(long Began, string Name, bool IsCommitting)
{
    /// <summary>
    /// True if <paramref name="other"/> is chosen as the victim before this transaction. The youngest transaction of a
    /// cycle is its victim.
    /// </summary>
    public bool Survives(WaitingTransaction other) => IsCommitting || Began < other.Began
        || (Began == other.Began && string.CompareOrdinal(Name, other.Name) < 0);
}

/// <summary>
/// Maps a session to its transaction. Replicas exchange these as lines of UTF-8, in version 1: "SESSION w|h BEGAN c|a
/// NAME", for waiting or holding, and committing or active.
/// </summary>
internal sealed record SessionOwner(string Session, bool IsWaiting, WaitingTransaction Transaction)
{
    private const int LinesMax = 200;
    private const int LineLengthMax = 200;

    public static byte[] Format(IEnumerable<SessionOwner> owners) => Encoding.UTF8.GetBytes(string.Join(
        '\n',
        owners.OrderBy(owner => owner.Transaction.Began).Take(LinesMax).Select(owner => string.Create(
            CultureInfo.InvariantCulture,
            $"{owner.Session} {(owner.IsWaiting ? 'w' : 'h')} {owner.Transaction.Began} "
            + $"{(owner.Transaction.IsCommitting ? 'c' : 'a')} {owner.Transaction.Name}"))));

    /// <summary>Skips lines of any other form.</summary>
    public static IEnumerable<SessionOwner> Parse(byte[] content)
    {
        foreach (string line in Encoding.UTF8.GetString(content).Split('\n').Take(LinesMax))
        {
            if (line.Length <= LineLengthMax && !line.Any(char.IsControl)
                && line.Split(' ', 5) is [string session, "w" or "h", string ticks, "c" or "a", string name] fields
                && long.TryParse(ticks, NumberStyles.None, CultureInfo.InvariantCulture, out long began))
            {
                yield return new SessionOwner(session, fields[1] == "w", new(began, name, fields[3] == "c"));
            }
        }
    }
}
