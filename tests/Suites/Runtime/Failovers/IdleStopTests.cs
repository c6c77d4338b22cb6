using System.Diagnostics;
using Ccr.Messaging;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A program stops while a server is silent.</summary>
[Trait("Category", "Long")]
public sealed class IdleStopTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int StoreUnreachable = 51, StoppedBeforeRecovery = 1202;

    [Theory]
    [InlineData("orders", false, "")]
    [InlineData("orders", true, "")]
    [InlineData("orders", false, InLog)]
    [InlineData("orders", false, "Outbox")]
    [InlineData("orders", true, "Outbox")]
    [InlineData("orders", false, "Ccr:ServeAs=billing")]
    [InlineData("stock", false, "")]
    public async Task A_stop_with_nothing_unfinished_is_quick_and_quiet(string silent, bool isKnown, string setup)
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        IHost host = await StartReplicaAsync(
            [.. SettingsOf(both), .. setup.StartsWith("Ccr:", StringComparison.Ordinal) ? [setup] : (string[])[]],
            ccr => _ = setup == "Outbox" ? ccr.AddOutbox("orders", new NoSender()) : ccr);
        await SellAsync(CcrOf(host), isAssisted: false, 1, both);
        await Until.TrueAsync(async () => !await CcrOf(host).Parts.Manager!.HasWorkAsync(), "the sale is finished");
        both.Single(one => one.Name == silent).Gate.BlocksRequests = true;
        await Until.TrueAsync(
            () => !isKnown || Seen.Values(StoreUnreachable, "Database").Length > 0, "the outage is known", 60_000);

        long began = Stopwatch.GetTimestamp();
        await host.StopAsync();

        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 0, 5);
        Assert.Empty(Seen.Values(StoppedBeforeRecovery, "Left"));
    }

    [Fact]
    public async Task A_stop_with_an_unfinished_branch_waits_for_its_database_and_warns()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost host = await StartReplicaAsync(SettingsOf(orders, stock));
        await DecidesAsync(CcrOf(host), isAssisted: false, [orders, stock]);
        Task secondPhase = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = SellAsync(CcrOf(host), isAssisted: false, 1, [orders, stock]);
        await secondPhase;
        stock.Gate.BlocksRequests = true;
        stock.Gate.Open();
        stock.Gate.Disconnect();
        await sale;

        await host.StopAsync();

        Assert.Contains("No connection was made", Assert.Single(Seen.Values(StoppedBeforeRecovery, "Left")));
        stock.Gate.Heal();
        await StartReplicaAsync(SettingsOf(orders, stock));
        await RecoveredAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    private sealed class NoSender : IMessageSender
    {
        public Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("The test has added no message.");
    }
}
