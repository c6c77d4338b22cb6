using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>A committed message, as a sender reads it.</summary>
internal class OutboxRow
{
    /// <summary>A larger body is only read when its message is about to be sent.</summary>
    protected const int InlineBytes = 8 * 1024;

    /// <summary>The message's number. Within one key, the numbers are in commit order.</summary>
    public long Seq { get; set; }

    /// <summary>The number of its transaction's first message.</summary>
    public long FirstSeq { get; init; }

    public string Id { get; init; } = "";

    public string Destination { get; init; } = "";

    public string? Key { get; init; }

    /// <summary>The hash of the application and the key; null without a key.</summary>
    public long? KeyHash { get; init; }

    /// <summary>A JSON object; or an array with a version, that object and the message's options.</summary>
    public string Headers { get; init; } = "";

    public bool HasOptions => Headers.StartsWith('[');

    /// <summary>The message's destination together with its exchange. Null until it is first needed.</summary>
    public string? Route { get; set; }

    public long BodyBytes { get; init; }

    public byte[]? Body { get; set; }

    /// <summary>
    /// The message's <see cref="OutboxAction"/>. Empty once that transaction is known to have committed everywhere.
    /// </summary>
    public string Action { get; set; } = "";

    /// <summary>The <see cref="Fingerprint"/> of the database in which the message was written.</summary>
    public string Origin { get; init; } = "";

    public long AgeMs { get; init; }

    /// <summary>How often the broker has rejected the message.</summary>
    public int Attempts { get; init; }

    /// <summary>False until the row's retry time, and for a dead letter without a retry time.</summary>
    public bool IsDue { get; init; }

    public static string Columns(MessageSql sql) =>
        "seq, COALESCE(first_seq, seq), id, destination, message_key, key_hash, headers, octet_length(body), "
        + $"CASE WHEN octet_length(body) <= {InlineBytes} THEN body END, action, origin, {sql.AgeMs("created_at")}, "
        + $"attempts, COALESCE({sql.IsDue}, NOT dead)";

    public static OutboxRow Read(DbDataReader row) => new()
    {
        Seq = row.Number(0),
        FirstSeq = row.Number(1),
        Id = MessageSql.TextOf(row, 2)!,
        Destination = MessageSql.TextOf(row, 3)!,
        Key = MessageSql.TextOf(row, 4),
        KeyHash = row.IsDBNull(5) ? null : row.Number(5),
        Headers = MessageSql.TextOf(row, 6)!,
        BodyBytes = row.Number(7),
        Body = row.GetValue(8) as byte[],
        Action = MessageSql.TextOf(row, 9)!,
        Origin = row.Text(10),
        AgeMs = row.Number(11),
        Attempts = (int)row.Number(12),
        IsDue = row.Number(13) != 0,
    };
}

/// <summary>A failed attempt to send a message.</summary>
/// <param name="Row">The message.</param>
/// <param name="Why">What operators see.</param>
/// <param name="Thrown">The sender's exception. It may stand for an outage, so even a dead letter is retried.</param>
internal sealed record Rejection(OutboxRow Row, string Why, Exception? Thrown = null)
{
    /// <summary>The sender has reported a temporary failure, so the message never becomes a dead letter.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>The row's count after this attempt.</summary>
    public int Attempts => IsTemporary ? Math.Min(Row.Attempts + 1, OutboxTable.AttemptsMax - 1) : Row.Attempts + 1;
}

/// <summary>The rows of an application that have the same origin and the same dead-letter flag.</summary>
internal sealed record OutboxGroup(string Origin, bool IsDead, long Count, long OldestAgeMs);

/// <summary>What an outbox holds. Each message is in one of the four numbers.</summary>
/// <param name="Waiting">Messages that will be sent without an operator.</param>
/// <param name="OldestAgeMs">The age of the oldest waiting message.</param>
/// <param name="Dead">Dead letters.</param>
/// <param name="Held">Messages that were written in another database than this copy.</param>
/// <param name="Blocked">Messages that have the key of a dead letter or of a held message.</param>
internal sealed record OutboxCounts(long Waiting, long OldestAgeMs, long Dead, long Held, long Blocked)
{
    public static OutboxCounts None { get; } = new(0, 0, 0, 0, 0);

    /// <summary>The compensations among all these that should have ended by now.</summary>
    public long Overdue { get; init; }

    /// <summary>The last error of one of them, or null.</summary>
    public string? OverdueError { get; init; }

    public OutboxCounts Add(OutboxCounts more) => new(
        Waiting + more.Waiting, Math.Max(OldestAgeMs, more.OldestAgeMs), Dead + more.Dead, Held + more.Held,
        Blocked + more.Blocked)
    {
        Overdue = Overdue + more.Overdue,
        OverdueError = OverdueError ?? more.OverdueError,
    };
}
