using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>What callbacks and messages wait for, if recovery has committed a branch.</summary>
[Trait("Category", "Long")]
public sealed class FinishedBranchTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    /// <summary>The commit is visible, and the synchronous standby never connects.</summary>
    [Fact]
    public async Task A_branch_counts_as_finished_only_when_the_synchronous_standby_has_its_commit()
    {
        Db stock = await DatabaseAsync("stock", cluster: Primary);
        await using CcrRuntime ccr = await StartAsync([stock]);
        await stock.AskAsync("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'sale'");
        await stock.AskAsync("COMMIT PREPARED 'sale'");
        await RequireStandbyAsync("absent");

        Task<bool> check = PreparedCheck.IsGoneAsync(ccr.Database("stock"), one => one.NativeName == "sale");
        await Until.TrueAsync(
            async () => check.IsCompleted || await Primary.ScalarAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' "
                + "AND application_name NOT LIKE 'ccr-manager%'") != "0",
            "the check waits", 60_000);
        bool hasWaited = !check.IsCompleted;
        await RequireStandbyAsync("");

        Assert.True(hasWaited);
        Assert.True(await check);
    }

    /// <summary>A commit waits only after the checkpointer has read the setting.</summary>
    private async Task RequireStandbyAsync(string name)
    {
        await Primary.ExecuteAsync($"ALTER SYSTEM SET synchronous_standby_names = '{name}'");
        await Primary.ExecuteAsync("SELECT pg_reload_conf()");
        await Until.TrueAsync(
            async () => await Primary.ScalarAsync("SHOW synchronous_standby_names") == name, "the server has reloaded");
        await Primary.ExecuteAsync("CHECKPOINT");
    }
}
