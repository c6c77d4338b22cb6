using System.Data.Common;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Ccr.Runtime.Messaging.Jobs;

namespace Ccr.Messaging;

/// <summary>
/// Reports this process's consumers, and the outbox's backlog, dead letters and held messages. The outbox is the same
/// in all replicas.
/// </summary>
internal sealed class MessagingHealth(
    OutboxRelay? outbox, JobQueue? jobs, OtherOutbox[] others, InboxKeeper? inbox, RunningConsumers consumers,
    TimeProvider time) : IHealthSource
{
    private const int CacheMsMin = 200, CacheMsMax = 10_000;

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task<NodeHealth>? _check;
    private long _expiresMs;

    public string Subject => "the inbox and the outbox";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation) => Task.WhenAll(others
        .Select(one => CheckAsync(findings, "outbox", one.Database, () => one.CheckAsync(findings, cancellation)))
        .Append(CheckOwnAsync(findings, cancellation)).Append(consumers.CheckAsync(findings, cancellation)));

    /// <summary>
    /// Checks the inbox and the outbox. The reports of the program and of its manager share one cached result. A slow
    /// check, as of a large backlog, is cached longer.
    /// </summary>
    private async Task CheckOwnAsync(HealthFindings findings, CancellationToken cancellation)
    {
        Task<NodeHealth> check;
        lock (_lock)
        {
            check = _check = _check is null || (_check.IsCompleted && time.NowMs() >= _expiresMs)
                ? Task.Run(CheckAllAsync, CancellationToken.None)
                : _check;
        }

        try
        {
            findings.Include(await check.WaitAsync(CheckTimeout, time, cancellation).ConfigureAwait(false));
        }
        catch (TimeoutException)
        {
            findings.Failed("", $"The check of {Subject} timed out.");
        }
    }

    private static async Task<bool> CheckAsync(
        HealthFindings findings, string box, MessageDatabase database, Func<Task> check)
    {
        try
        {
            await check().ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (ConnectFailure.Is(e) || e is StandbyException or TimeoutException)
        {
            DatabaseHealth.AddUnreachable(
                findings, database.Name, UnreachableAdvice.NoAnswer(database.Name, $"{Printable.Clause(e.Message)}."));
        }
        catch (Exception e)
        {
            findings.Failed(database.Name, $"The {box} cannot be checked: {Printable.Clause(e.Message)}.");
        }

        return false;
    }

    private async Task<NodeHealth> CheckAllAsync()
    {
        (HealthFindings findings, long startMs) = (new("", null), time.NowMs());
        bool isCounted = outbox is not null && await CheckAsync(
            findings, "outbox", outbox.Database, () => ReportAsync(findings, outbox.Database)).ConfigureAwait(false);
        long tookMs = isCounted ? time.NowMs() - startMs : 0;
        if (inbox is not null)
        {
            await CheckAsync(findings, "inbox", inbox.Database, () => inbox.Database.UseDetachedAsync(
                connection => inbox.TryProvideAsync(connection, isNeeded: false, default), default))
                .ConfigureAwait(false);
        }

        _expiresMs = time.NowMs() + Math.Clamp(10 * tookMs, CacheMsMin, CacheMsMax);
        return findings.ToReport();
    }

    private async Task<OutboxCounts> CountAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            if (await outbox!.Origin.ExistsAsync(connection, cancel).ConfigureAwait(false))
            {
                OutboxCounts counts = await CountAsync(connection, outbox.Table, cancel).ConfigureAwait(false);
                return await jobs!.ExistsAsync(connection, cancel).ConfigureAwait(false)
                    ? counts.Add(await CountAsync(connection, jobs.Table, cancel).ConfigureAwait(false))
                    : counts;
            }
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            outbox!.Origin.Forget();
            jobs!.Forget();
            throw;
        }

        return OutboxCounts.None;
    }

    private async Task<OutboxCounts> CountAsync(DbConnection connection, OutboxTable table, CancellationToken cancel)
    {
        List<OutboxGroup> groups = await table.GroupsAsync(connection, cancel).ConfigureAwait(false);
        HashSet<string> held =
            await outbox!.Origin.HeldAsync(connection, groups.Select(one => one.Origin), cancel).ConfigureAwait(false);
        return await table.CountAsync(connection, groups, held.Contains, cancel).ConfigureAwait(false);
    }

    private async Task ReportAsync(HealthFindings findings, MessageDatabase database) => OutboxHealth.Report(
        findings, database.Name, database.Statements,
        await database.UseDetachedAsync(connection => CountAsync(connection, default), default).ConfigureAwait(false),
        outbox!.WhyWaiting ?? jobs!.WhyWaiting);
}
