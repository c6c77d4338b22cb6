using System.Text;
using Ccr.Messaging;

namespace Ccr.Released.Tests;

/// <summary>The outbox of release 3ea278a1 has messages with options. Its server had a declared volume.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredOptionsTests
{
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    [InlineData(StoredServer.MySql)]
    public async Task The_messages_arrive_with_their_options_from_the_same_volume_at_another_port(string engine)
    {
        ServerArchive moved = ServerArchive.OnVolume(engine) with { Host = "127.0.0.1" };
        await using StoredServer server = await StoredServer.StartAsync(moved);
        using TcpProxy forwarded = new(moved.Port);
        string orders = $"{server.TextOf("orders")};Port={forwarded.Port}";
        string listed = await ListAsync(server);
        Assert.Matches("dead\tdead\t.*Zu groß für 東京", listed);
        Assert.Matches("delayed\tdelayed\t.*The queue is full", listed);
        RecordingSender broker = new();

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr =>
            (server.IsPostgreSql ? ccr.AddPostgreSql("orders", orders) : ccr.AddMySql("orders", orders))
            .UseName("mail").AddOutbox("orders", broker));

        await broker.WaitAsync(4);
        Assert.Empty(broker.IdsOf("blocked"));
        Assert.Equal(0, (await server.AskAsync("messages", "resend", "--dead", "--application", "mail")).Code);
        await broker.WaitAsync(6);
        Assert.Equal(["first", "second"], broker.IdsOf("customer"));
        Assert.Equal(["dead", "blocked"], broker.IdsOf("blocked"));
        Assert.Equal(["delayed", "unkeyed"], broker.IdsOf(null).Order());
        Assert.All(broker.Messages, AssertWhole);
    }

    [Fact]
    public async Task Another_volume_holds_the_messages()
    {
        await using StoredServer server =
            await StoredServer.StartAsync(ServerArchive.OnVolume(StoredServer.PostgreSql, "clone"));
        RecordingSender broker = new();

        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(ccr => server.Configure(ccr, "mail", "orders").AddOutbox("orders", broker));

        await Until.TrueAsync(
            async () => (await ListAsync(server)).Split('\t').Count(cell => cell == "held") == 6, "all are held");
        Assert.Empty(broker.Messages);
    }

    private static async Task<string> ListAsync(StoredServer server) =>
        (await server.AskAsync("messages", "list", "--application", "mail")).Output;

    private static void AssertWhole(OutboxMessage sent)
    {
        bool hasOptions = sent.Id is "dead" or "unkeyed" or "first";
        OutboxMessage plain = new("shipping", sent.Body) { Id = sent.Id, Key = sent.Key, Headers = sent.Headers };
        OutboxMessage full = plain with
        {
            Exchange = "shop",
            CorrelationId = "order-7",
            ReplyTo = "replies",
            Type = "注文",
            TimeToLive = TimeSpan.FromSeconds(90.5),
            Mandatory = false,
        };
        Assert.Equal(hasOptions ? full : plain, sent);
        Assert.Equal(hasOptions ? "[city, 東京]" : "", string.Concat(sent.Headers));
        Assert.Equal($"body of {sent.Id}", Encoding.UTF8.GetString(sent.Body.Span));
    }
}
