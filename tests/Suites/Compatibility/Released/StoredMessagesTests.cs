using System.Collections.Concurrent;
using System.Text;
using Ccr.Messaging;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Released.Tests;

/// <summary>The outboxes and the inbox of release 84610335. The broker was down when their writers died.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredMessagesTests
{
    /// <summary>The server moved before the message "third". The other messages have the earlier origin.</summary>
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task The_backlog_arrives_once_and_in_order_and_the_dead_letter_blocks_its_key(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        Broker broker = new(server, "mail");
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(broker.Configure);

        // A new message must find the stored rows of its key.
        await ccr.RunAsync(async cancel => await ccr.Outbox.SendAsync(
            new OutboxMessage("shipping", "body of new"u8.ToArray()) { Id = "new", Key = "blocked" }, cancel));
        await broker.WaitAsync(left: 3);

        Assert.Equal(["first", "headers", "plain", "retried", "second", "third"], broker.Ids.Order());
        Assert.Equal(["first", "second", "third"], broker.IdsOf("customer"));
        Assert.Equal(["headers", "plain", "retried"], broker.IdsOf(null).Order());
        Assert.Equal(
            [("city", "東京 = \"a b\"\n%"), ("content-type", "text/plain"), ("empty", "")],
            broker.Messages.Single(one => one.Id == "headers").Headers.Select(one => (one.Key, one.Value)).Order());
        Assert.Contains(
            "No queue is bound.", (await server.AskAsync("messages", "list", "--application", "mail")).Output,
            StringComparison.Ordinal);

        Assert.Equal(0, (await server.AskAsync("messages", "resend", "--dead", "--application", "mail")).Code);
        await broker.WaitAsync(left: 0);
        Assert.Equal(["dead", "blocked", "new"], broker.IdsOf("blocked"));
        Assert.All(broker.Messages, one => Assert.Equal(
            ("shipping", $"body of {one.Id}"), (one.Destination, Encoding.UTF8.GetString(one.Body.Span))));
    }

    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task Stored_ids_are_duplicates_for_their_consumers(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(ccr => server.Configure(ccr, "mail", "orders").AddInbox("orders"));
        Task<bool> IsNewAsync(string consumer, string id) =>
            ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync(consumer, id, cancel));

        Assert.False(await IsNewAsync("billing", "sent"));
        Assert.False(await IsNewAsync("billing", "order-2"));
        Assert.False(await IsNewAsync("shipping", "order-2"));
        Assert.True(await IsNewAsync("shipping", "sent"));
    }

    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task A_message_arrives_after_its_prepared_branch_has_committed(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        Broker broker = new(server, "half");
        Assert.Empty(await server.SalesAsync("half", "stock"));

        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(ccr => broker.Configure(server.Configure(ccr, "half", "stock")));

        await broker.AssertOnlyAsync("decided");
    }

    /// <summary>The replica lacks the database stock. So only the slot's list of replaced logs has the proof.</summary>
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task The_message_of_a_replaced_log_arrives(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        Broker broker = new(server, "renewed");

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(broker.Configure);

        await broker.AssertOnlyAsync("decided");
    }

    [Fact]
    public async Task Standalone_branches_in_postgresql_end_and_their_message_arrives()
    {
        await using StoredServer server = await StoredServer.StartAsync(StoredServer.PostgreSql);

        await AssertStandaloneAsync(server);
    }

    /// <summary>
    /// The branches' names cover the creation time of the decision table. MariaDB reports the change time of its .frm
    /// file as that. Only an image of the file's file system keeps it.
    /// </summary>
    [Fact]
    [Needs("root")]
    public async Task Standalone_branches_in_mariadb_end_and_their_message_arrives()
    {
        await using StoredServer server = await StoredServer.StartAsync(StoredServer.MariaDb, async stored =>
        {
            await stored.MountAsync("loop", "decisions.img", "decisions");
            await stored.MountAsync("bind", "decisions/ccr_decisions.frm", "server/orders/ccr_decisions.frm");
        });

        await AssertStandaloneAsync(server);
    }

    /// <summary>The service billing has committed. The branch of its caller till is still prepared.</summary>
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task The_message_of_a_service_arrives_after_its_caller_has_committed(string engine)
    {
        const string Url = "http://127.0.0.1:26510";
        await using StoredServer server = await StoredServer.StartAsync(engine);
        Broker broker = new(server, "billing") { Seller = "till" };
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls(Url);
        builder.Services.AddRoutingCore().AddCcr(ccr => broker.Configure(ccr.ServeAs("billing")));
        await using WebApplication billing = builder.Build();
        await billing.StartAsync();

        await using (await CcrRuntime.StartAsync(
            ccr => server.Configure(ccr, "till", "orders", "stock").AddService("billing", Url)))
        {
            await broker.AssertOnlyAsync("joined");
        }

        await server.AssertDecidedAsync("billing", "orders");
        await billing.StopAsync();
    }

    /// <summary>The store's database logs was down when the replica ran.</summary>
    private static async Task AssertStandaloneAsync(StoredServer server)
    {
        Broker broker = new(server, "lone");
        int left = await server.PreparedAsync() - 2;

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            ccr => broker.Configure(server.Configure(ccr, "lone", "logs", "stock").UseLogInDatabase("logs")));

        await Until.TrueAsync(async () => await server.PreparedAsync() == left, "both branches have ended", 60_000);
        await server.AssertDecidedAsync("lone", "orders", "stock");
        await broker.AssertOnlyAsync("decided");
    }

    /// <summary>Records the messages of an application, and the sales that stock had when the first one came.</summary>
    private sealed class Broker(StoredServer server, string application) : IMessageSender
    {
        private List<string>? _sales;

        /// <summary>The application whose sales are recorded, if it is another one.</summary>
        internal string? Seller { get; init; }

        internal ConcurrentQueue<OutboxMessage> Messages { get; } = [];

        internal IEnumerable<string> Ids => Messages.Select(one => one.Id);

        public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            _sales ??= await server.SalesAsync(Seller ?? application, "stock");
            foreach (OutboxMessage message in messages)
            {
                Messages.Enqueue(message);
            }

            return [];
        }

        internal IEnumerable<string> IdsOf(string? key) => Messages.Where(one => one.Key == key).Select(one => one.Id);

        internal void Configure(CcrBuilder ccr) =>
            server.Configure(ccr, application, "orders").AddOutbox("orders", this);

        /// <summary>Waits until the outbox has that many rows.</summary>
        internal Task WaitAsync(int left) => Until.TrueAsync(
            async () => (await server.ReadAsync(
                $"SELECT seq FROM {server.Prefix}outbox WHERE application = '{application}'")).Count == left,
            () => $"{left} rows are left; arrived: {string.Join(' ', Ids)}", Wait.Limit * 2);

        /// <summary>Asserts that one message arrives, and not before the sale "decided" has committed.</summary>
        internal async Task AssertOnlyAsync(string id)
        {
            await WaitAsync(left: 0);
            Assert.Equal([id], Ids);
            Assert.Equal(["decided"], _sales);
        }
    }
}
