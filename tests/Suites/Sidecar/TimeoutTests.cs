using Ccr.Databases.Testing;
using Npgsql;

namespace Ccr.Sidecar.Tests;

/// <summary>A program gets its outcome soon after its timeout, and the true reason.</summary>
[Trait("Category", "Integration")]
public sealed class TimeoutTests(Servers servers) : SidecarTest(servers)
{
    private const string First = """{"timeoutMs":3000}""";

    /// <summary>The timeout, the promised two seconds, and time for a busy machine.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData("stock", null, "failed")]
    [InlineData("orders", null, "failed")]
    [InlineData("stock", "rollback", "failed")]
    [InlineData("orders", "commit", "unknown")]
    public async Task A_frozen_database_does_not_delay_the_outcome(string frozen, string? answer, string state)
    {
        await Servers.WarmUpAsync(Shop, frozen);
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop, First);
        await transaction.InsertAsync(frozen, Id);
        using RawDriver? driver = answer is null ? await RawDriver.OpenAsync(transaction, frozen) : null;
        Servers.ServerOf(frozen).Pause();
        ControlReply reply;
        try
        {
            _ = driver?.QueryAsync("SELECT 1");
            reply = await (answer is null ? transaction.ReadAsync() : transaction.SendAsync(answer)).WaitAsync(Soon);
        }
        finally
        {
            Servers.ServerOf(frozen).Continue();
        }

        Assert.Equal(state, reply.State);

        // This waits for the row's lock, and so for the real outcome.
        Assert.Equal(state == "failed" ? "1" : "", await Servers.ServerOf(frozen).ScalarAsync(
            $"INSERT INTO ledger VALUES ('{Id}') ON CONFLICT DO NOTHING RETURNING 1", frozen));
    }

    [Theory]
    [InlineData("stock")]
    [InlineData("orders")]
    public async Task A_stop_does_not_wait_for_a_transaction_that_has_got_its_outcome(string frozen)
    {
        await using SidecarProcess sidecar =
            await SidecarProcess.StartAsync("frozen", Servers.Setting("orders"), Servers.Setting("stock"));
        await Servers.WarmUpAsync(sidecar, frozen);
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar, First);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, frozen);
        Servers.ServerOf(frozen).Pause();
        try
        {
            _ = driver.QueryAsync("SELECT 1");
            Assert.Equal("failed", (await transaction.ReadAsync().WaitAsync(Soon)).State);

            sidecar.Process.Signal("TERM");

            Assert.Equal(0, await sidecar.Process.ExitCodeAsync(SidecarLimits.Stop * 0.9));
        }
        finally
        {
            Servers.ServerOf(frozen).Continue();
        }
    }

    [Fact]
    public async Task The_outcome_a_late_connection_and_the_log_name_the_timeout()
    {
        await Servers.WarmUpAsync(Shop);
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop, """{"timeoutMs":"1000"}""");
        ControlReply open = transaction.Reply;

        ControlReply last = await transaction.ReadAsync();

        PostgresException late = await Assert.ThrowsAsync<PostgresException>(
            () => ProgramTransaction.OpenAsync(Shop.PostgreSqlPort, "orders", open.Token!));
        Assert.All([last.Error, late.MessageText], text => Assert.Contains("its timeout (timeoutMs)", text));
        Assert.DoesNotContain("TransactionScope", Shop.Log);
    }
}
