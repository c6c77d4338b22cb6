using System.Globalization;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>
/// The transaction of an outbox row, stored as "[joined ]ID in NODE LOG EPOCH[ WORD]...". A word is one of the
/// constants, or a hash of the address of a database that the transaction may have used.
/// </summary>
/// <param name="Id">The transaction.</param>
/// <param name="Writer">The manager of the process that has written the row.</param>
/// <param name="Words">The words after the epoch.</param>
internal sealed record OutboxAction(AtomicActionId Id, ManagerIdentity Writer, string[] Words)
{
    /// <summary>
    /// The transaction may include services or tenants. The writer's log then keeps the transaction until they have
    /// confirmed.
    /// </summary>
    public const string InLog = "log";

    /// <summary>The transaction ran while the store was down, so no log has a record of it.</summary>
    public const string NoLog = "standalone";

    /// <summary>Stands for the databases that the program has added at run time.</summary>
    public const string AddedDatabases = "added";

    /// <summary>An operator has released the message, so it needs no proof of its commit.</summary>
    public const string Released = "released";

    private const string JoinedPrefix = "joined ", Separator = " in ";

    /// <summary>The writer is a service that has joined its caller's transaction.</summary>
    public bool IsJoined { get; init; }

    public IEnumerable<string> Databases => Words.Where(word => word is not (InLog or NoLog or Released));

    /// <summary>Parses the stored text. Returns null if the text has another form.</summary>
    public static OutboxAction? Parse(string text)
    {
        int start = text.StartsWith(JoinedPrefix, StringComparison.Ordinal) ? JoinedPrefix.Length : 0;
        int end = text.IndexOf(Separator, start, StringComparison.Ordinal);
        return end > 0 && AtomicActionId.TryParse(text[start..end], out AtomicActionId? id)
            && text[(end + Separator.Length)..].Split(' ') is [_, _, _, .. string[] words] writer
            && NodeName.TryParse(writer[0], out NodeName node)
            && UInt128.TryParse(writer[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out UInt128 log)
            && uint.TryParse(writer[2], CultureInfo.InvariantCulture, out uint epoch)
            ? new(id, new ManagerIdentity(node, new LogIdentity(log), epoch), words) { IsJoined = start > 0 }
            : null;
    }

    public bool Has(string word) => Words.Contains(word);

    /// <summary>True for the writer's manager, and for later starts of its log.</summary>
    public bool IsKnownTo(ManagerIdentity manager) =>
        manager.Log == Writer.Log && manager.Epoch >= Writer.Epoch && !Has(NoLog);

    public override string ToString() => string.Join(
        ' ', [$"{(IsJoined ? JoinedPrefix : "")}{Id}{Separator}{Writer.Node} {Writer.Log} {Writer.Epoch}", .. Words]);
}
