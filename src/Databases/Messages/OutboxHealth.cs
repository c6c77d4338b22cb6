using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>The problems and readings of an outbox, as a replica and ccrctl report them.</summary>
internal static class OutboxHealth
{
    /// <summary>The age at which a backlog is a problem. A takeover, or the restart of a broker, is shorter.</summary>
    private const int BacklogWarningMs = 10_000;

    /// <param name="findings">Gets the problems and readings.</param>
    /// <param name="name">The outbox's database.</param>
    /// <param name="sql">The SQL of that database's engine.</param>
    /// <param name="counts">The counts of the outbox's messages.</param>
    /// <param name="why">Why the backlog waits, without a full stop; or null.</param>
    /// <param name="storeOptions">
    /// The options that name the database in the printed command. Null prints a placeholder.
    /// </param>
    public static void Report(
        HealthFindings findings, string name, MessageSql sql, OutboxCounts counts, string? why,
        string? storeOptions = null)
    {
        string options = storeOptions ?? $" --store env:CCR_STORE{(sql is MySqlMessages ? " --kind mysql" : "")}";
        string list = $"ccrctl messages list{options}";
        findings.Read(ReadingNames.OutboxBacklog, name, counts.Waiting);
        findings.Read(ReadingNames.OutboxBacklogAgeMs, name, counts.OldestAgeMs);
        findings.Read(ReadingNames.OutboxDeadLetters, name, counts.Dead);
        findings.Read(ReadingNames.OutboxHeld, name, counts.Held);
        findings.Read(ReadingNames.OutboxBlocked, name, counts.Blocked);
        findings.Read(ReadingNames.CompensationsOverdue, name, counts.Overdue);
        string blocked = counts.Blocked == 0 ? "" : $" Blocked keys keep {Count(counts.Blocked, "later message")}.";
        if (counts.OldestAgeMs >= BacklogWarningMs)
        {
            Add(
                ProblemTable.OutboxBacklog, counts.Waiting,
                $"The outbox in {name} has {Count(counts.Waiting, "unsent message")}, the oldest for "
                + $"{HealthLimits.Age(counts.OldestAgeMs)}.{(why is null ? "" : $" {why}.")}",
                counts.OldestAgeMs);
        }

        if (counts.Dead > 0)
        {
            Add(
                ProblemTable.DeadLetters, counts.Dead,
                $"The outbox in {name} has {Count(counts.Dead, "dead letter")}, after repeated failures.{blocked}");
        }

        if (counts.Held > 0)
        {
            Add(
                ProblemTable.MessagesHeld, counts.Held,
                $"The outbox in {name} holds {Count(counts.Held, "message")} from before a clone, a restore or a "
                + $"failover. Resend them in production, and discard them in a clone.{blocked}");
        }

        if (counts.Overdue > 0)
        {
            why = counts.OverdueError is [_, ..] error ? Printable.Clause(error) : why;
            Add(
                ProblemTable.CompensationOverdue, counts.Overdue,
                $"The outbox in {name} has {Count(counts.Overdue, "overdue compensation")}. A call may have taken "
                + $"effect without its transaction.{(why is null ? "" : $" {why}.")}");
        }

        void Add(ProblemRow row, long count, string cause, long ageMs = -1) =>
            findings.Add(row.Of(name, cause, list, ageMs) with { Count = count });
    }

    private static string Count(long count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";
}
