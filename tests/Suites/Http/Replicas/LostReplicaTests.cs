using Ccr.Databases.Testing;
using Ccr.Demo;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Http.Tests;

/// <summary>
/// Real processes behind nginx die by SIGKILL between prepare and commit. Replicas in this process take their slots
/// over, at other addresses.
/// </summary>
[Trait("Category", "Long")]
public sealed class LostReplicaTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private const string Ready = "after-send:C-READY-RI", Decided = "after-force:log-commit";

    [Fact]
    public async Task A_service_dies_after_its_vote_and_another_replica_commits()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        Child lost = await StartServiceProcessAsync(nginx, Ready);
        WebApplication caller = await StartCallerAsync(nginx.Address);

        Task<(int Row, string)> sale = CommitAsync(caller, row => AddAsync(caller, nginx.Address, row));
        await lost.ExitedAsync();
        Assert.Equal(1, await PreparedAsync(Depot));
        await StartServiceAsync(nginx.Ports[1]);

        await ExpectAsync((await sale).Row, 1, 1);
        await SellAsync(caller, nginx.Address);
    }

    [Theory]
    [InlineData(Decided, 1)]
    [InlineData("before-force:log-commit", 0)]
    public async Task A_caller_dies_around_its_decision_and_another_replica_finishes(string failpoint, int rows)
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        await Task.WhenAll(nginx.Ports.Select(port => StartServiceAsync(port)));
        Child lost = await StartCallerProcessAsync(nginx, failpoint);
        await StartCallerAsync(nginx.Address);

        await ExpectAsync(await SellUntilDeadAsync(lost), rows, rows);
    }

    /// <summary>No address that either log knows is valid any more.</summary>
    [Fact]
    public async Task Both_die_and_the_new_owners_of_their_slots_commit()
    {
        (LoadBalancer nginx, int row) = await LoseBothAsync(Decided);

        await Task.WhenAll(StartServiceAsync(nginx.Ports[1]), StartCallerAsync(nginx.Address));

        await ExpectAsync(row, 1, 1);
    }

    [Theory]
    [InlineData(Decided, 1)]
    [InlineData("before-force:log-commit", 0)]
    [Needs("etcd")]
    public async Task Both_die_with_their_logs_in_etcd_and_new_replicas_finish(string failpoint, int rows)
    {
        await UseAsync(new LocalEtcd(1));
        (LoadBalancer nginx, int row) = await LoseBothAsync(failpoint);

        WebApplication caller = await StartCallerAsync(nginx.Address);
        await StartServiceAsync(nginx.Ports[1]);

        await ExpectAsync(row, rows, rows);
        await SellAsync(caller, nginx.Address);
        Assert.Equal("0", await AskAsync(Depot, "SELECT count(*) FROM pg_tables WHERE tablename = 'slots'"));
    }

    /// <summary>The caller's log has no record, so its slot is freed before the service asks.</summary>
    [Fact]
    public async Task Both_die_and_a_free_slot_gets_an_owner_to_say_rollback()
    {
        (LoadBalancer nginx, int row) = await LoseBothAsync("before-force:log-commit");
        WebApplication first = await StartCallerAsync(nginx.Address); // it takes shop-r1
        await StartCallerAsync(nginx.Address);
        await StopAsync(first);
        await Until.TrueAsync(
            async () => await AskAsync(Shop, "SELECT status FROM ccr.slots WHERE node = 'shop-r1'") == "free",
            "shop-r1 is free", 90_000);
        Assert.Equal(1, await PreparedAsync(Depot));

        await StartServiceAsync(nginx.Ports[1]);

        await ExpectAsync(row, 0, 0);
    }

    /// <summary>No replica of the caller runs through the change, so its store may be an old copy.</summary>
    [Fact]
    public async Task A_service_rolls_back_without_a_free_slot_whose_store_has_changed()
    {
        (LoadBalancer nginx, int row) = await LoseBothAsync("before-force:log-commit");
        await StopAsync(await StartCallerAsync(nginx.Address));
        string slot = "SELECT concat_ws(' ', status, epoch) FROM ccr.slots WHERE node = 'shop-r1'";
        string stopped = await AskAsync(Shop, slot);
        Assert.Equal(("free", 1), (stopped.Split(' ')[0], await PreparedAsync(Depot)));
        await AskAsync(
            Shop,
            "CREATE TABLE ccr.copy (LIKE ccr.log INCLUDING ALL); INSERT INTO ccr.copy TABLE ccr.log; "
            + "DROP TABLE ccr.log; ALTER TABLE ccr.copy RENAME TO log");

        WebApplication caller = await StartCallerAsync(nginx.Address);
        WebApplication service = await StartServiceAsync(nginx.Ports[1]);

        await ExpectAsync(row, 0, 0);
        Assert.Equal(stopped, await AskAsync(Shop, slot));
        foreach (HealthCheckService health in new[] { caller, service }
            .Select(one => one.Services.GetRequiredService<HealthCheckService>()))
        {
            await Until.TrueAsync(
                async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy, "it is Healthy", 90_000);
        }
    }

    /// <summary>It would confirm the commit of a branch that it has never seen.</summary>
    [Fact]
    public async Task A_slot_with_another_log_is_not_accepted_while_a_commit_waits_for_the_first()
    {
        (LoadBalancer nginx, int row) = await LoseBothAsync(Decided);
        WebApplication twin = await StartServiceAsync(
            settings: SettingsOf("depot", await NewDatabaseAsync(), nginx.Ports[1]));
        WebApplication caller = await StartCallerAsync(nginx.Address);
        await RejectedAsync(caller, nginx.Address, "node reset");
        await StopAsync(twin);

        await StartServiceAsync(nginx.Ports[1]);

        await ExpectAsync(row, 1, 1);
    }

    private async Task<(LoadBalancer Nginx, int Row)> LoseBothAsync(string failpointOfCaller)
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        Child[] both = await Task.WhenAll(
            StartServiceProcessAsync(nginx, Ready), StartCallerProcessAsync(nginx, failpointOfCaller));
        int row = await SellUntilDeadAsync(both[1]);
        await both[0].ExitedAsync();
        Assert.Equal((1, 1), (await PreparedAsync(Shop), await PreparedAsync(Depot)));
        return (nginx, row);
    }

    private Task<Child> StartServiceProcessAsync(LoadBalancer nginx, string failpoint) =>
        StartProcessAsync(failpoint, [.. SettingsOf("depot", Depot, nginx.Ports[0]), "--Ccr:ServeAs=depot"]);

    private Task<Child> StartCallerProcessAsync(LoadBalancer nginx, string failpoint) =>
        StartProcessAsync(failpoint, [.. SettingsOf("shop", Shop), $"--Ccr:Services:depot={nginx.Address}"]);

    private async Task<Child> StartProcessAsync(string failpoint, string[] settings)
    {
        Child child = Keep(Child.Start(
            "Ccr.TestApp", "Ccr.TestApp", AppContext.BaseDirectory, failpoint,
            ["http", "replica", "never", .. settings]));
        await child.LineAsync();
        return child;
    }

    /// <summary>Returns the row of the caller's first transaction, in which it must die.</summary>
    private async Task<int> SellUntilDeadAsync(Child caller)
    {
        using HttpClient client = new() { BaseAddress = new Uri(await caller.LineAsync()) };
        int row = NewRow();
        await Assert.ThrowsAsync<HttpRequestException>(
            () => client.PostAsync(new Uri($"sell/{row}", UriKind.Relative), null));
        await caller.ExitedAsync();
        return row;
    }
}
