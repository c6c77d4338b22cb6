using System.Text.Json.Nodes;
using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <content>Dead letters and clones.</content>
public abstract partial class MessageContract
{
    private static readonly string[] Confirmed = ["--yes", "--i-know"];

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_message_that_keeps_failing_blocks_only_its_key_until_it_is_resent_or_discarded()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        Broker.Rejects = body => body.StartsWith("bad", StringComparison.Ordinal);
        string resent = await CommitAsync(ccr, "bad a", "a"), discarded = await CommitAsync(ccr, "bad b", "b");
        await CommitAsync(ccr, "after a", "a");
        await CommitAsync(ccr, "after b", "b");
        await HasRowsAsync(orders, "outbox", 2, "attempts > 0");
        await Until.TrueAsync(
            async () =>
            {
                foreach (string id in (string[])[resent, discarded])
                {
                    await orders.AskAsync(
                        $"UPDATE {Table(orders, "outbox")} SET attempts = 6 WHERE attempts < 6 AND id = '{id}'");
                }

                return await orders.AskAsync($"SELECT count(*) FROM {Table(orders, "outbox")} WHERE dead") == "2";
            },
            "the last attempts have failed", 90_000);
        await CommitAsync(ccr, "other", "c");
        await HasRowsAsync(orders, "outbox", 4);

        Assert.Equal(["other"], Broker.Bodies);
        Assert.Equal(2, (await ProblemAsync(ccr, ProblemKinds.DeadLetters, "keep 2 later messages")).Count);
        JsonNode listed = (await CcrctlAsync(0, orders, "list"))!;
        Assert.Equal(
            [$"{resent} dead a 7 No such queue", $"{discarded} dead b 7 No such queue"],
            listed["messages"]!.AsArray()
                .Select(one => $"{one!["id"]} {one["state"]} {one["key"]} {one["attempts"]} {one["error"]}"));
        Assert.Equal((0, 2), ((int)listed["outboxes"]![0]!["backlog"]!, (int)listed["outboxes"]![0]!["blocked"]!));

        Broker.Rejects = _ => false;
        await CcrctlAsync(1, orders, "resend", "'; DROP TABLE t; --");
        await CcrctlAsync(2, orders, "discard", discarded);
        await CcrctlAsync(0, orders, ["discard", discarded, .. Confirmed]);
        await Broker.HasAsync("after b");
        Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "resend", "--dead"))!["count"]!);
        await IsHealthyAsync(ccr);
        await Broker.HasAsync(4);
        Assert.Equal(["other", "after b", "bad a", "after a"], Broker.Bodies);
        Assert.Equal(resent, Broker.Messages.Single(one => Broker.TextOf(one) == "bad a").Id);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_lone_message_for_which_the_sender_throws_is_a_dead_letter_until_the_sender_takes_it()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        string outbox = Table(orders, "outbox");
        Broker.Before = _ => throw new InvalidOperationException("Bad");
        await CommitAsync(ccr, "lone", "k");
        await Until.TrueAsync(
            async () =>
            {
                await orders.AskAsync($"UPDATE {outbox} SET attempts = 6, retry_at = NULL WHERE NOT dead");
                return await ReadingAsync(ccr, ReadingNames.OutboxDeadLetters) == 1;
            },
            "it is a dead letter", 30_000);
        Assert.Equal("Bad", (string?)(await CcrctlAsync(0, orders, "list"))!["messages"]![0]!["error"]);

        Broker.Before = _ => Task.CompletedTask;
        await CommitAsync(ccr, "later", "k");
        await orders.AskAsync($"UPDATE {outbox} SET retry_at = created_at WHERE retry_at IS NOT NULL");

        await Broker.HasAsync(2);
        Assert.Equal(["lone", "later"], Broker.Bodies);
    }

    [Fact]
    public async Task Replicas_with_different_addresses_of_one_server_send_each_others_messages()
    {
        Db orders = await NewAsync("orders");
        using TcpProxy proxy = new(orders.Gate.Port);
        await using (CcrRuntime other = await StartAloneAsync(new() { IsDown = true }, orders with { Gate = proxy }))
        {
            await CommitAsync(other, "pending", "k");
        }

        await StartShopAsync(Broker, orders);

        await Broker.HasAsync("pending");
    }

    [Fact]
    [Trait("Category", "Long")]
    public Task An_operator_can_discard_the_messages_of_a_clone() =>
        A_clone_holds_the_messages_of_its_original_until_an_operator_decides("discard");

    [Theory]
    [InlineData("resend")]
    [Trait("Category", "Long")]
    public async Task A_clone_holds_the_messages_of_its_original_until_an_operator_decides(string verb)
    {
        Db original = await NewAsync("orders"), clone = await NewAsync("orders");
        await using (CcrRuntime production = await StartAloneAsync(new Broker { IsDown = true }, original))
        {
            await CommitAsync(production, "pending", "k");
        }

        await CopyAsync(original, clone);
        CcrRuntime staging = await StartShopAsync(Broker, clone);
        await CommitAsync(staging, "later", "k");
        await CommitAsync(staging, "other", "j");

        await ProblemAsync(staging, ProblemKinds.MessagesHeld, "keep 1 later message");
        await Broker.HasAsync("other");
        int rejections = 0;
        Broker.Rejects = _ => Interlocked.Increment(ref rejections) == 1;
        await CommitAsync(staging, "swept");
        await HasRowsAsync(clone, "outbox", 2);
        Assert.Equal(["other", "swept"], Broker.Bodies);
        Assert.Equal("held", (string?)(await CcrctlAsync(0, clone, "list"))!["messages"]!.AsArray().Single()!["state"]);
        Assert.Equal(0, (int)(await CcrctlAsync(0, original, [verb, "--held", .. Confirmed]))!["count"]!);

        Assert.Equal(1, (int)(await CcrctlAsync(0, clone, [verb, "--held", .. Confirmed]))!["count"]!);
        await HasRowsAsync(clone, "outbox", 0);
        Assert.Equal(verb == "resend" ? ["pending", "later"] : ["later"], Broker.Bodies.Skip(2));
        await IsHealthyAsync(staging);
        await HasRowsAsync(original, "outbox", 1);
    }
}
