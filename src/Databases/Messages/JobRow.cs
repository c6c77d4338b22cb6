using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Messages;

/// <summary>A message of the job queue.</summary>
internal sealed class JobRow : OutboxRow
{
    /// <summary>The lane in which the message runs, once its transaction's outcome is known.</summary>
    public string Target { get; init; } = "";

    /// <summary>True if the message undoes a call. Its ID is then the call's key.</summary>
    public bool Compensates { get; init; }

    /// <summary>
    /// True if the program may have sent the ID twice. Otherwise the row's deletion alone makes it take effect once.
    /// </summary>
    public bool NeedsInbox { get; init; }

    /// <summary>When a delayed message is due, in milliseconds since 1970, or 0. Only its writer knows it.</summary>
    public long DueMs { get; init; }

    /// <summary>True if an earlier attempt has failed.</summary>
    public bool IsRetry { get; init; }

    /// <summary>The attempts that have begun and not ended since the last one that has.</summary>
    public int Claims { get; init; }

    public static new string Columns(MessageSql sql) =>
        "seq, id, destination, message_key, key_hash, headers, "
        + $"CASE WHEN octet_length(body) <= {InlineBytes} THEN body END, action, origin, {sql.AgeMs("created_at")}, "
        + "attempts, target, compensates, claims, needs_inbox, error IS NOT NULL";

    public static new JobRow Read(DbDataReader row) => new()
    {
        Seq = row.Number(0),
        Id = MessageSql.TextOf(row, 1)!,
        Destination = MessageSql.TextOf(row, 2)!,
        Key = MessageSql.TextOf(row, 3),
        KeyHash = row.IsDBNull(4) ? null : row.Number(4),
        Headers = MessageSql.TextOf(row, 5)!,
        Body = row.GetValue(6) as byte[],
        Action = MessageSql.TextOf(row, 7)!,
        Origin = row.Text(8),
        AgeMs = row.Number(9),
        Attempts = (int)row.Number(10),
        Target = MessageSql.TextOf(row, 11)!,
        Compensates = row.Number(12) != 0,
        Claims = (int)row.Number(13),
        NeedsInbox = row.Number(14) != 0,
        IsRetry = row.Number(15) != 0,
    };
}

/// <summary>How a failed attempt changes its row.</summary>
/// <param name="Row">The message.</param>
/// <param name="Attempts">The failures that count against the message by now.</param>
/// <param name="PauseMs">The time until the next attempt. Null for a dead letter.</param>
/// <param name="Error">What operators see, as the database can store it.</param>
internal sealed record JobFailure(JobRow Row, int Attempts, int? PauseMs, string Error);
