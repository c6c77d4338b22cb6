using Ccr.Ccrctl;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Runtime.Tests;

/// <summary>What users are told while one version replaces another.</summary>
public sealed class DeploymentReportTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task Check_needs_a_removed_database_only_until_its_slots_are_free()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost old = await StartReplicaAsync(DefaultsOf(orders, stock));
        await StartReplicaAsync(DefaultsOf(orders));
        Assert.Equal(3, await CheckAsync());

        await old.StopAsync();

        Assert.Equal(0, await CheckAsync());
        await orders.AskAsync($"UPDATE ccr.slots SET origin = '{SlotRow.OldCopy}' WHERE status = 'free'");
        Assert.Equal(3, await CheckAsync());

        Task<int> CheckAsync() => CommandLine.RunAsync(
            ["check", "--store", orders.Text],
            new Terminal(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false), default);
    }

    /// <summary>The DBA's script creates the log's tables in each database.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task Ccrctl_check_is_not_ok_for_a_database_that_holds_no_log()
    {
        Db stock = await DatabaseAsync("stock");
        using StringWriter script = new(), printed = new();
        await CommandLine.RunAsync(
            ["sql", "postgresql", "--user", "ccr"], new Terminal(script, printed, TextReader.Null, false), default);
        await stock.AskAsync(script.ToString());

        int code = await CommandLine.RunAsync(
            ["check", "--store", stock.Text], new Terminal(printed, printed, TextReader.Null, false), default);

        Assert.Equal(3, code);
        Assert.Contains("This database holds no log", printed.ToString());
    }

    /// <summary>A replica cannot see whether another one has the branch's store.</summary>
    [Fact]
    public void The_report_of_an_unknown_branch_does_not_rule_out_its_recovery()
    {
        string text = new StoreReports("orders", "ccr.slots", NullLogger.Instance, TimeProvider.System)
            .TextOf(new StoreProblem(StoreProblemKind.UnknownBranch, "stock", "branch"));

        Assert.Matches("recovers the branch.*Otherwise.*No replica commits it", text);
    }

    [Fact]
    public async Task A_misspelled_database_in_the_declaration_of_failovers_is_reported()
    {
        const int DeclaredDatabaseUnknown = 1197;

        await StartReplicaAsync(
            [.. DefaultsOf(await DatabaseAsync("orders")), "Ccr:FailoversLoseNothingIn=Orders, stok,"]);

        Assert.Equal(["stok"], Seen.Values(DeclaredDatabaseUnknown, "Name"));
    }

    [Fact]
    public async Task A_transaction_after_the_stop_of_the_host_names_the_cause()
    {
        IHost host = await StartReplicaAsync(DefaultsOf(await DatabaseAsync("orders")));
        await host.StopAsync();

        ObjectDisposedException error =
            await Assert.ThrowsAsync<ObjectDisposedException>(() => CcrOf(host).RunAsync(_ => Task.CompletedTask));

        Assert.Equal("Ccr.CcrRuntime", error.ObjectName);
        Assert.Contains("its host has stopped", error.Message);
    }
}
