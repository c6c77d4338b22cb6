namespace Ccr.Runtime.Tests;

/// <summary>A connection that could not be opened is not reported as a lost answer.</summary>
public sealed class ConnectFailureTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [Needs("Linux")] // its log is in a directory
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_log_says_that_recovery_cannot_connect(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await WriteAsync(ccr, 1, orders);
        await ccr.DisposeAsync();
        orders.Gate.Shut();

        await using CcrRuntime again = await StartAsync(
            [orders], ccr => ccr.UseConfiguration(Configuration("Ccr:RecoveryTimeoutMs=0")));

        await Until.TrueAsync(() => Seen.Lines("Cannot connect to").Length > 0, "the failure is logged");
        Assert.Empty(Seen.Lines("response was lost"));
    }
}
