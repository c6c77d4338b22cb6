using System.Text.RegularExpressions;

namespace Ccr.Runtime.Tests;

/// <summary>The only test that overloads a processor on purpose. tests/costs.tsv gives it the whole machine.</summary>
[Trait("Category", "Integration")]
[Trait("Servers", "MariaDB")]
public sealed class CpuStarvationTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    /// <summary>They leave the program a tenth of one processor.</summary>
    private const int BusyLoops = 9;

    [Fact]
    public async Task A_starved_program_recovers_before_its_start_returns_and_then_commits()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        string[] settings = [.. DefaultsOf(orders, stock), "Replica=managed"];
        await using (Worker killed = await Worker.StartAsync(settings))
        {
            await killed.WarmUpAsync(orders, stock);
            Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
            killed.Write(1, orders, stock);
            await held;
        }

        stock.Gate.Open();
        Assert.True(await stock.HasPreparedAsync());
        string cpu = Regex.Match(await File.ReadAllTextAsync("/proc/self/status"), @"Cpus_allowed_list:\s+(\d+)")
            .Groups[1].Value;
        using TestProcess load = new TestCommand(
            "taskset", "-c", cpu, "sh", "-c",
            $"for _ in $(seq {BusyLoops}); do while [ -d /proc/$PPID ]; do :; done & done; wait").Start();

        await using Worker starved = await Worker.RunAsync(["taskset", "-c", cpu, .. Worker.Command, .. settings]);

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await GoesOnAsync(starved, 2, orders, stock);
        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(2, isThere: true, orders, stock);
    }
}
