using Ccr.Messaging;
using Xunit.Abstractions;

namespace Ccr.Runtime.Tests;

/// <summary>A running replica of 0.3.0 shares the outbox with replicas of this source.</summary>
[Trait("Category", "Long")]
[Needs("git")]
public sealed class MixedRelayTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_old_relay_sends_plain_messages_and_leaves_those_with_options_in_their_order(bool isMariaDb)
    {
        string[] released = await Worker.CommandOfAsync(ReleaseBuild.Fourth);
        Db orders = await DatabaseAsync("orders", isMariaDb);
        string file = Path.GetTempFileName(), outbox = Table(orders, "outbox");
        await using (CcrRuntime first = await StartAloneAsync(new Broker { IsDown = true }, orders))
        {
            await first.RunAsync(async cancel =>
            {
                await first.Outbox.SendAsync(new("q", "keyless"u8.ToArray()) { Exchange = "e" }, cancel);
                await first.Outbox.SendAsync(new("q", "options"u8.ToArray()) { Key = "k", Type = "t" }, cancel);
                await SendAsync(first, "behind", "k");
                await SendAsync(first, "plain", "other");
            });
        }

        await orders.AskAsync($"UPDATE {outbox} SET created_at = '2020-01-01'");
        await using (Worker old = await Worker.RunAsync(
            [.. released, .. DefaultsOf(orders), "Outbox=orders", $"Sent={file}"], ("TMPDIR", "/proc/none")))
        {
            await HasRowsAsync(orders, "outbox", 3);
            old.Write(1, orders);
            await old.AnswerAsync();
            await orders.AskAsync($"UPDATE {outbox} SET created_at = '2020-01-01'");
            await orders.AskAsync($"""
                INSERT INTO {outbox} (application, id, destination, headers, body, action, origin, created_at)
                SELECT application, 'swept', destination, headers, 'swept', '', origin, created_at FROM {outbox}
                WHERE body = 'behind'
                """);
            await HasRowsAsync(orders, "outbox", 0, "id = 'swept'");
            Assert.Equal(["plain", "swept"], await File.ReadAllLinesAsync(file));

            await StartShopAsync(Broker, orders);
        }

        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["options", "behind", "1"], Broker.Bodies.Except(["keyless"]));
        Assert.Equal("e", Broker.Messages.Single(one => one.Key is null).Exchange);
        File.Delete(file);
    }
}
