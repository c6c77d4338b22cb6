using System.Net;
using Ccr.ApplicationSimulation.World;

namespace Ccr.ApplicationSimulation.Services;

/// <summary>An application's part of a transaction. The same code runs at the root and in a handler.</summary>
internal sealed class ServiceWorkload(Deployment world, Replica replica, CcrRuntime ccr, IHttpClientFactory clients)
{
    private readonly OverloadCheck? _overload = world.Plan.Services!.Overloading is null ? null : new(world, replica);

    public RaceWorkload Races => new(world, replica, ccr, RequestAsync);

    private Random Random => world.Random;

    private ApplicationPlan Application => replica.Application;

    private WaitWorkload Waits => new(world, replica, ccr, RequestAsync);

    /// <summary>Begins transactions at random times, until the replica stops. A service begins fewer.</summary>
    public async Task RunCallersAsync()
    {
        if (world.Plan.Services!.HasWaits || world.Plan.Services.IsRace)
        {
            await (world.Plan.Services.IsRace ? Races.RunCallersAsync() : Waits.RunCallersAsync());
            return;
        }

        if (replica.IsStaging)
        {
            await CallAsync(isPlain: true); // this links it to the service
            return;
        }

        double rate = (Application == world.Plan.Applications[0] ? 0.5 : 0.06) / Application.Replicas;
        rate *= world.Leaving is null && world.CallTraps is null ? 1 : 0.4; // their faults last much longer
        bool isPlain = _overload is not null || world.Plan.Replication is not null || world.CallTraps is not null;
        List<Task> calls = [];
        for (; world.TakesCalls && !replica.IsStopping; await Deployment.PauseAsync(Random.Seconds(0, 0.3)))
        {
            if (world.HasFaults && Random.Chance(rate) && calls.Count(one => !one.IsCompleted) < 3)
            {
                calls.Add(world.Plan.Services!.IsHarmless ? CommitAsync() : CallAsync(isPlain));
            }
        }

        await Task.WhenAll(calls);

        async Task CommitAsync()
        {
            if (!await CallAsync(isPlain: true))
            {
                world.Scheduler.Fail($"Availability: a transaction of {replica.Name} has failed needlessly.");
            }
        }
    }

    /// <summary>Runs a transaction with its root here. Returns true if its first attempt has committed.</summary>
    /// <param name="isPlain">See <see cref="Call.IsPlain"/>.</param>
    public async Task<bool> CallAsync(bool isPlain)
    {
        Call call = world.Ledger.Begin([]);
        (call.IsPlain, call.MayBeLost) = (isPlain, world.Plan.Replication is not null);
        await new Workload(world, replica, ccr).RunAsync(call, async (attempt, cancel) =>
        {
            await WorkAsync(attempt, cancel);
            if (!isPlain && Random.Chance(0.03))
            {
                throw new InvalidOperationException("The work has failed.");
            }
        });
        _overload?.Ended(call);
        return call is { Told: Told.Committed, Attempts.Count: 1 };
    }

    public async Task WorkAsync(Attempt attempt, CancellationToken cancel)
    {
        if (world.Plan.Services!.HasWaits)
        {
            await Waits.WorkAsync(attempt, cancel);
            return;
        }

        bool callsFirst = Random.Chance(0.3);
        await (callsFirst ? CallServicesAsync(attempt, cancel) : UseDatabasesAsync(attempt, cancel));
        await (callsFirst ? UseDatabasesAsync(attempt, cancel) : CallServicesAsync(attempt, cancel));
        if (Random.Chance(world.CallTraps is null ? 0.2 : 0.6) && world.Plan.Replication is null)
        {
            ccr.AfterCommit(() =>
            {
                world.Transcript.Event(replica.Name, "callback", $"{attempt}");
                world.Ledger.CalledBack(attempt);
            });
        }

        await Deployment.PauseAsync(Random.Seconds(0, Random.Chance(0.08) ? 0.7 : 0.005));
    }

    private async Task UseDatabasesAsync(Attempt attempt, CancellationToken cancel)
    {
        bool contends = !attempt.Call.IsPlain && Random.Chance(0.1);
        List<DatabasePlan> all = Application.Databases;
        foreach (DatabasePlan database in world.Plan.Services!.IsPair ? all[^1..] : all)
        {
            if (Random.Chance(0.2) || replica.IsStaging)
            {
                await ExecuteAsync(database, "SELECT balance FROM accounts", cancel);
                continue;
            }

            long row = world.Ledger.Write(attempt, world.ServerOf(database));
            world.Leaving?.Check.Wrote(replica, world.ServerOf(database), attempt);
            await ExecuteAsync(database, $"INSERT INTO effects VALUES ({row})", cancel);
            if (database.Name == Application.Outbox && Random.Chance(0.7))
            {
                string? key = contends ? Application.Name : null;
                await new Workload(world, replica, ccr).SendAsync(attempt, row, key, cancel);
            }
            else if (contends)
            {
                await ExecuteAsync(database, "UPDATE accounts SET balance = balance + 1", cancel);
            }
        }
    }

    private async Task ExecuteAsync(DatabasePlan database, string sql, CancellationToken cancel) =>
        await Workload.ExecuteAsync(await ccr.OpenAsync(database.Name, cancel), sql, cancel);

    private async Task CallServicesAsync(Attempt attempt, CancellationToken cancel)
    {
        bool isParallel = Random.Chance(0.5);
        double twice = world.Plan.Services!.Scenario == ServiceScenario.Repeats ? 0.35 : 0.15;
        List<Task> requests = [];
        foreach (string service in Application.Calls)
        {
            for (int left = Random.Chance(twice) ? 2 : attempt.Call.IsPlain || Random.Chance(0.9) ? 1 : 0; left-- > 0;)
            {
                requests.Add(RequestAsync(attempt, service, cancel));
                await (isParallel ? Task.CompletedTask : requests[^1]);
            }
        }

        await Task.WhenAll(requests);
    }

    /// <summary>Many callers ignore every error, so only Ccr can keep their transaction from committing.</summary>
    private async Task RequestAsync(Attempt attempt, string service, CancellationToken cancel)
    {
        ServiceCall request = world.Ledger.Request(attempt);
        request.SentUs = world.Scheduler.NowUs;
        int timeoutMs = _overload is not null && world.HasFaults && service == world.Plan.Applications[^1].Name
            ? OverloadCheck.TimeoutMs
            : 15_000;
        bool ignoresErrors = !attempt.Call.IsPlain && Random.Chance(0.6);
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeoutMs = ignoresErrors && Random.Chance(0.05) ? Random.Next(60) : timeoutMs;
        late.CancelAfter(TimeSpan.FromMilliseconds(timeoutMs));
        try
        {
            using HttpClient client = clients.CreateClient();
            using HttpResponseMessage response = await client.PostAsync(
                $"http://{service}/requests/{request.Number}", new StringContent($"{request.Number}"), late.Token);
            request.Received = response.StatusCode == HttpStatusCode.OK
                ? await response.Content.ReadAsStringAsync(CancellationToken.None)
                : null;
            _ = ignoresErrors ? response : response.EnsureSuccessStatusCode();
        }
        catch (Exception e) when (Workload.IsExpected(e))
        {
            world.Transcript.Event(replica.Name, "failed request", $"{request} {e.GetType().Name}: {e.Message}");
            if (!ignoresErrors)
            {
                throw;
            }
        }
    }
}
