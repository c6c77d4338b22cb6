using System.Data.Common;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>Reports the outbox's backlog, dead letters and held messages. They are the same in all replicas.</summary>
internal sealed class MessagingHealth(OutboxRelay? outbox, InboxKeeper? inbox) : IHealthSource
{
    /// <summary>A takeover, or the restart of a broker, takes seconds.</summary>
    private const int BacklogWarningMs = 10_000, BacklogCriticalMs = 600_000;

    private const string ListCommand = "ccrctl messages list --store CONNECTION-STRING";
    private const int ResultLastsMs = 200, ResultLastsMsMax = 10_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task<NodeHealth>? _check;
    private long _expiresMs;

    public string Subject => "the inbox and the outbox";

    /// <summary>The program's report and its manager's share one check. One of a large backlog lasts longer.</summary>
    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        Task<NodeHealth> check;
        lock (_lock)
        {
            check = _check = _check is null || (_check.IsCompleted && Environment.TickCount64 >= _expiresMs)
                ? Task.Run(CheckAllAsync, CancellationToken.None)
                : _check;
        }

        try
        {
            findings.Include(await check.WaitAsync(Patience, cancellation).ConfigureAwait(false));
        }
        catch (TimeoutException)
        {
            findings.Failed("", $"The check of {Subject} timed out.");
        }
    }

    private static async Task<bool> CheckAsync(
        HealthFindings findings, string box, MessageDatabase database, Func<DbConnection, Task<bool>> check)
    {
        try
        {
            return await database.UseApartAsync(check, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (ConnectFailure.Is(e) || e is StandbyException or TimeoutException)
        {
            DatabaseHealth.AddUnreachable(
                findings, database.Name, DatabaseHealth.NoAnswer(database.Name, $"{Printable.Clause(e.Message)}."));
        }
        catch (Exception e)
        {
            findings.Failed(database.Name, $"The {box} cannot be checked: {Printable.Clause(e.Message)}.");
        }

        return false;
    }

    private static string Count(long count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private async Task<NodeHealth> CheckAllAsync()
    {
        (HealthFindings findings, long startMs) = (new("", null), Environment.TickCount64);
        bool isCounted = outbox is not null && await CheckAsync(
            findings, "outbox", outbox.Database,
            async connection => Report(findings, await CountAsync(connection, default).ConfigureAwait(false)))
            .ConfigureAwait(false);
        long tookMs = isCounted ? Environment.TickCount64 - startMs : 0;
        if (inbox is not null)
        {
            await CheckAsync(
                findings, "inbox", inbox.Database,
                connection => inbox.TryProvideAsync(connection, isNeeded: false, default)).ConfigureAwait(false);
        }

        _expiresMs = Environment.TickCount64 + Math.Clamp(10 * tookMs, ResultLastsMs, ResultLastsMsMax);
        return findings.ToReport();
    }

    private async Task<OutboxCounts> CountAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            if (await outbox!.Origin.ExistsAsync(connection, cancel).ConfigureAwait(false))
            {
                List<OutboxGroup> groups = await outbox.Table.GroupsAsync(connection, cancel).ConfigureAwait(false);
                HashSet<string> held = await outbox.Origin
                    .HeldAsync(connection, groups.Select(one => one.Origin), cancel).ConfigureAwait(false);
                return await outbox.Table.CountAsync(connection, groups, held.Contains, cancel).ConfigureAwait(false);
            }
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            outbox!.Origin.Forget();
            throw;
        }

        return new OutboxCounts(0, 0, 0, 0, 0);
    }

    private bool Report(HealthFindings findings, OutboxCounts counts)
    {
        string name = outbox!.Database.Name;
        findings.Read(ReadingNames.OutboxBacklog, name, counts.Waiting);
        findings.Read(ReadingNames.OutboxBacklogAgeMs, name, counts.OldestAgeMs);
        findings.Read(ReadingNames.OutboxDeadLetters, name, counts.Dead);
        findings.Read(ReadingNames.OutboxHeld, name, counts.Held);
        findings.Read(ReadingNames.OutboxBlocked, name, counts.Blocked);
        string blocked = counts.Blocked == 0 ? "" : $" Blocked keys keep {Count(counts.Blocked, "later message")}.";
        if (counts.OldestAgeMs >= BacklogWarningMs)
        {
            Add(
                ProblemKinds.OutboxBacklog, counts.Waiting,
                $"The outbox in {name} has {Count(counts.Waiting, "unsent message")}, the oldest for "
                + $"{HealthLimits.Age(counts.OldestAgeMs)}.{(outbox.WhyWaiting is { } why ? $" {why}." : "")}",
                counts.OldestAgeMs);
        }

        if (counts.Dead > 0)
        {
            Add(
                ProblemKinds.DeadLetters, counts.Dead,
                $"The outbox in {name} has {Count(counts.Dead, "dead letter")}, after repeated failures.{blocked}");
        }

        if (counts.Held > 0)
        {
            Add(
                ProblemKinds.MessagesHeld, counts.Held,
                $"The outbox in {name} holds {Count(counts.Held, "message")} from before a clone, a restore or a "
                + $"failover. Resend them in production, and discard them in a clone.{blocked}");
        }

        return true;

        void Add(string kind, long count, string cause, long ageMs = -1) => findings.Add(new HealthProblem(
            kind, ageMs >= BacklogCriticalMs ? HealthLevel.Critical : HealthLevel.Warning, name, cause, ListCommand)
        {
            Count = count,
            AgeMs = ageMs,
        });
    }
}
