using System.Data.Common;
using System.Transactions;
using Ccr.ApplicationSimulation.Servers;
using Ccr.Client;

namespace Ccr.ApplicationSimulation.World;

/// <summary>The application's transactions. Some contend for a row, and some are careless.</summary>
internal sealed class Workload(Deployment world, Replica replica, CcrRuntime ccr)
{
    /// <summary>Stands for the transaction's timeout, whose timer is .NET's.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(20);

    private Random Random => world.Random;

    /// <summary>True for the exceptions that an application has to expect from a transaction.</summary>
    public static bool IsExpected(Exception e) => e is CcrException or TransactionException or DbException
        or TimeoutException or OperationCanceledException or InvalidOperationException or IOException
        or HttpRequestException;

    public Task CallAsync()
    {
        // A one-phase database has to be opened first.
        List<DatabasePlan> opened = [.. world.Plan.Databases
            .Where((_, i) => Random.Chance(i == 0 && world.IsStoreAway ? 0.05 : 0.8))
            .DefaultIfEmpty(world.Plan.Databases[1]).OrderBy(one => one.Role == DatabaseRole.TwoPhase)
            .ThenBy(_ => Random.Next())];
        List<Server> writes = [.. opened.Where((_, i) => i == 0 || Random.Chance(0.92)).Select(world.ServerOf)];
        bool sends = writes.Exists(one => one.Database == world.Plan.Outbox) && Random.Chance(0.7);
        Call call = world.Ledger.Begin(writes);
        call.MayBeLost = world.Plan.Replication is not null && !sends;
        return RunAsync(call, (attempt, cancel) => WorkAsync(attempt, opened, sends, cancel));
    }

    /// <summary>Runs the work in RunAsync, and records its attempts and what the caller is told.</summary>
    public async Task RunAsync(Call call, Func<Attempt, CancellationToken, Task> work)
    {
        // A caller that sleeps through a trap has to go on with its commit.
        using CancellationTokenSource late = new(CallTimeout * (world.CallTraps is null ? 1 : 3), TimeProvider.System);
        string why = "";
        try
        {
            await ccr.RunAsync(cancel => work(Begin(call), cancel), late.Token);
            call.Told = Told.Committed;
            if (world.Plan.Services is { IsHarmless: true })
            {
                world.Ledger.CheckVisible(call.Attempts[^1]);
            }
        }
        catch (Exception e) when (IsExpected(e))
        {
            call.Told = e is CcrDamageException ? Told.Committed
                : e is CcrOutcomeUnknownException or TransactionInDoubtException ? Told.Unknown
                : Told.RolledBack;
            why = $"{e.GetType().Name}: {e.Message}";
        }

        call.ToldAtUs = world.Scheduler.NowUs;
        world.Transcript.Event(replica.Name, $"told {call.Told}", $"call {call.Number} {why}");
        world.Promotions?.Answered(call);
    }

    /// <summary>Follows the insertion of a row in the outbox's database. A seed with jobs may also pay.</summary>
    public async Task SendAsync(Attempt attempt, long row, string? key, CancellationToken cancel)
    {
        if (world.Plan.HasJobs && Random.Chance(0.7))
        {
            await world.Payments.PayAsync(replica, ccr, attempt, row, cancel);
        }

        if (world.Plan.HasJobs && Random.Chance(0.7))
        {
            await world.Receipts.SendAsync(ccr, attempt, row, key, cancel);
            return;
        }

        await ccr.Outbox.SendAsync(Broker.MessageOf(row, key), cancel);
        world.Ledger.Sent(attempt, row, key);
    }

    public static async Task ExecuteAsync(DbConnection connection, string sql, CancellationToken cancel)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync(cancel);
    }

    private Attempt Begin(Call call)
    {
        Attempt attempt = world.Ledger.Begin(call);
        world.Transcript.Event(replica.Name, call.Attempts.Count == 1 ? "first attempt" : "retry", $"{attempt}");
        return attempt;
    }

    private async Task WorkAsync(Attempt attempt, List<DatabasePlan> opened, bool sends, CancellationToken cancel)
    {
        Call call = attempt.Call;
        bool ignoresErrors = Random.Chance(0.3);
        call.Writes.ForEach(server => world.Leaving?.Check.Wrote(replica, server, attempt));
        foreach (DatabasePlan database in opened)
        {
            DbConnection connection = await ccr.OpenAsync(database.Name, cancel);
            replica.HasUsedGeneric |= database.Role == DatabaseRole.Generic;
            try
            {
                await ExecuteAsync(
                    connection,
                    call.Writes.Contains(world.ServerOf(database))
                        ? $"INSERT INTO effects VALUES ({attempt.Number})"
                        : "SELECT balance FROM accounts",
                    cancel);
                if (ignoresErrors && Random.Chance(0.05))
                {
                    await ExecuteAsync(connection, "INSERT INTO accounts VALUES (1, 0)", cancel); // a duplicate
                }
            }
            catch (DbException) when (ignoresErrors)
            {
                world.Transcript.Count("errors ignored by the work");
            }
        }

        // Rows are locked in the order of their databases, so there is no deadlock between servers.
        foreach (Server server in Random.Chance(0.15) ? call.Writes.OrderBy(one => one.Database).ToList() : [])
        {
            await ExecuteAsync(
                await ccr.OpenAsync(server.Database, cancel), "UPDATE accounts SET balance = balance + 1", cancel);
        }

        if (sends)
        {
            await SendAsync(attempt, attempt.Number, Random.Pick<string?>([null, "a", "b"]), cancel);
        }

        await Deployment.PauseAsync(Random.Seconds(0, Random.Chance(0.1) ? 3 : 0.01));
        if (Random.Chance(0.03))
        {
            throw new InvalidOperationException("The work has failed.");
        }
    }
}
