using System.Text;
using Ccr.Released.Tests;

namespace Ccr.Compatibility.Tests.Released;

/// <summary>The outbox and the inbox of release 045b0823. The broker was down when their writer was killed.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredMailTests
{
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task The_messages_arrive_in_order_and_the_stored_ids_are_duplicates(string engine)
    {
        await using StoredServer server =
            await StoredServer.StartAsync(new ServerArchive(ServerArchive.Eighth, engine));
        RecordingSender broker = new();

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            ccr => server.Configure(ccr, "mail", "orders").AddInbox("orders").AddOutbox("orders", broker));

        await broker.WaitAsync(4);
        Assert.Empty(broker.IdsOf("blocked"));
        Assert.Matches(
            "dead\tdead\t.*Zu groß für 東京",
            (await server.AskAsync("messages", "list", "--application", "mail")).Output);
        Assert.Equal(0, (await server.AskAsync("messages", "resend", "--dead", "--application", "mail")).Code);
        await broker.WaitAsync(6);
        Assert.Equal(["first", "second", "third"], broker.IdsOf("customer"));
        Assert.Equal(["dead", "blocked"], broker.IdsOf("blocked"));
        Assert.Equal(["unkeyed"], broker.IdsOf(null));
        Assert.All(broker.Messages, one => Assert.Equal(
            ("shipping", "[city, 東京]", $"body of {one.Id}"),
            (one.Destination, string.Concat(one.Headers), Encoding.UTF8.GetString(one.Body.Span))));

        Assert.False(await IsNewAsync("billing", "order-1"));
        Assert.False(await IsNewAsync("billing", "注文-2"));
        Assert.False(await IsNewAsync("shipping", "注文-2"));
        Assert.True(await IsNewAsync("shipping", "order-1"));

        Task<bool> IsNewAsync(string consumer, string id) =>
            ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync(consumer, id, cancel));
    }
}
