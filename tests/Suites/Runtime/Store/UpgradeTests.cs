using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Programs that had their log in a directory, and keep it in a database now.</summary>
[Trait("Category", "Long")]
public sealed class UpgradeTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    public async Task The_directory_logs_of_dead_processes_are_recovered_and_no_other()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] before = [.. DefaultsOf(orders, stock), InLog];
        await using Worker paused =
            await Worker.StartAsync(before, ("CCR_FAILPOINT", AfterDecision), ("CCR_FAILPOINT_STOPS", "1"));
        await using Worker killed = await Worker.StartAsync(before, ("CCR_FAILPOINT", AfterDecision));
        paused.Write(1, orders, stock);
        await Until.TrueAsync(() => paused.IsPaused, "it has decided", 60_000);
        killed.Write(2, orders, stock);
        await killed.ExitCodeAsync();

        await StartReplicaAsync(DefaultsOf(orders, stock));

        await Until.TrueAsync(async () => await orders.HasAsync(2) && await stock.HasAsync(2), "row 2 is in", 60_000);
        Assert.Single(Stores, "the database orders");
        Assert.Equal((false, true), (await stock.HasAsync(1), await stock.HasPreparedAsync()));
        await paused.KillAsync();
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task Damage_in_an_adopted_log_degrades_the_health()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost before = await StartReplicaAsync([.. DefaultsOf(orders, stock), InLog, "Ccr:RecoveryTimeoutMs=1s"]);
        Task secondPhase = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task writing = Task.Run(() => WriteAsync(CcrOf(before), 1, orders, stock));
        await secondPhase;
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        await stock.AskAsync($"ROLLBACK PREPARED '{name}'");
        stock.Gate.Shut();
        stock.Gate.Open();
        await writing;
        await BecomesAsync(before, HealthStatus.Degraded, "heuristic damage");
        await before.StopAsync();

        IHost after = await StartReplicaAsync([.. DefaultsOf(orders, stock), "Ccr:RecoveryTimeoutMs=1s"]);

        await BecomesAsync(after, HealthStatus.Degraded, $"{Path.Combine(UsualRoot, "shop-1")} list --held");
    }

    [Fact]
    public async Task A_log_that_cannot_be_adopted_degrades_the_health()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker killed =
            await Worker.StartAsync([.. DefaultsOf(orders, stock), InLog], ("CCR_FAILPOINT", AfterDecision));
        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();
        string identity = Path.Combine(new NodeLayout(killed.NodeFolder).LogDirectory, "identity");
        byte[] intact = await File.ReadAllBytesAsync(identity);
        await File.WriteAllTextAsync(identity, "damaged");

        IHost host = await StartReplicaAsync([.. DefaultsOf(orders, stock), "CcrEmbedded:RetryMs=100"]);

        await BecomesAsync(host, HealthStatus.Degraded, "The log of shop-1 cannot be recovered");
        await File.WriteAllBytesAsync(identity, intact);
        await RecoveredAsync(orders, stock);
        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_database_that_was_added_after_the_start_is_recovered_by_the_next_start()
    {
        Db orders = await DatabaseAsync("orders"), late = await DatabaseAsync("late");
        IHost first = await StartReplicaAsync([.. DefaultsOf(orders), "Ccr:RecoveryTimeoutMs=1s"]);
        XaDatabase added = XaDatabase.PostgreSql(late.Name, late.Text);
        Task secondPhase = late.Gate.SwallowAsync(late.SecondPhase);
        await using (AtomicAction action = await CcrOf(first).BeginAsync())
        {
            await InsertAsync(await action.OpenAsync(CcrOf(first).Database(orders.Name)), 1);
            await InsertAsync(await action.OpenAsync(added), 1);
            Assert.True((await action.TransCloseAsync(CloseAnswer.Decided)).IsCommitted);
        }

        await secondPhase;
        late.Gate.Shut();
        await first.StopAsync();
        await added.Source.DisposeAsync();
        Assert.True(await late.HasPreparedAsync());
        late.Gate.Open();

        await StartReplicaAsync(DefaultsOf(orders));

        await RecoveredAsync(orders, late);
        await AssertEndedAsync(1, isThere: true, orders, late);
    }

    [Fact]
    [Needs(Prerequisites.Root)]
    public async Task A_replica_on_a_read_only_file_system_commits_and_is_recovered()
    {
        const string ReadOnly = """
            for path in / /tmp "$HOME" "$0"; do mount -o remount,bind,ro "$(findmnt -fno TARGET -T "$path")"; done
            for path in /tmp "$HOME" "$0"; do [ ! -w "$path" ] || exit 1; done
            exec "$@"
            """;
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker killed = await Worker.RunAsync(
            ["unshare", "--mount", "sh", "-ec", ReadOnly, Folder, .. Worker.Command, .. DefaultsOf(orders, stock)],
            ("HOME", Folder), ("TMPDIR", Folder));
        Assert.Equal("", killed.NodeFolder);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        killed.Write(1, orders, stock);
        await held;
        await killed.KillAsync();
        stock.Gate.Open();
        await PreparedAsync(stock);

        await StartReplicaAsync(DefaultsOf(orders, stock));

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Empty(Directory.GetFileSystemEntries(Folder));
    }
}
