using System.Transactions;
using Dapper;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;
using Wolverine;
using Wolverine.EntityFrameworkCore;
using Wolverine.Runtime;

namespace Ccr.Brokers.Tests;

/// <summary>Wolverine with UseCcrTransactions, its PostgreSQL store, and local queues.</summary>
public sealed class WolverineTests(WolverineShop shop) : IClassFixture<WolverineShop>
{
    private static readonly string[] Both = ["noted 1 1", "shipped 1 1"];

    private IMessageBus Bus => shop.Application.MessageBus();

    [Theory]
    [InlineData(Fate.Commits)]
    [InlineData(Fate.ConflictsOnce)]
    [InlineData(Fate.PostsAndConflictsOnce)]
    public async Task A_handler_commits_two_databases_with_its_inbox_row_and_its_messages(Fate fate)
    {
        int id = shop.NextId();

        await Bus.SendAsync(new Order(id, fate));

        await shop.UntilArrivedAsync(id, 2);
        await DrainAsync();
        Assert.Equal(Both, shop.Arrived(id));
        Assert.Equal(["Incoming", "Handled"], shop.Statuses.Where(one => one.Id == id).Select(one => one.Status));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(Fate.Throws)]
    [InlineData(Fate.CommitFails)]
    public async Task A_handler_that_is_rolled_back_stores_and_sends_nothing(Fate fate)
    {
        int id = shop.NextId();

        await Bus.SendAsync(new Order(id, fate));

        await shop.UntilAsync(async () => shop.Envelopes.TryGetValue(id, out Guid envelope) && await shop.Server
            .ScalarAsync($"SELECT 1 FROM wolverine.wolverine_dead_letters WHERE id = '{envelope}'", "orders") == "1");
        await DrainAsync();
        Assert.Empty(shop.Arrived(id));
        Assert.Equal("0 0", await shop.RowsAsync(id));
    }

    [Fact]
    public async Task A_rollback_to_a_savepoint_undoes_its_messages()
    {
        IMessageBus bus = Bus;

        (int[] kept, int undone) = await shop.PublishInSavepointsAsync(id => bus.SendAsync(new Shipped(id)).AsTask());

        await Task.WhenAll(kept.Select(id => shop.UntilArrivedAsync(id, 1)));
        await DrainAsync();
        Assert.Empty(shop.Arrived(undone));
    }

    [Fact]
    public async Task A_message_is_sent_although_the_first_one_of_its_transaction_was_undone()
    {
        (IMessageBus bus, int undone, int kept) = (Bus, shop.NextId(), shop.NextId());
        CcrRuntime ccr = shop.Application.Services.GetRequiredService<CcrRuntime>();

        await ccr.RunAsync(async cancel =>
        {
            await Assert.ThrowsAsync<FormatException>(() => ccr.RunInSavepointAsync(
                async _ =>
                {
                    await bus.SendAsync(new Shipped(undone));
                    throw new FormatException();
                },
                cancel));
            await bus.SendAsync(new Shipped(kept));
        });

        await shop.UntilArrivedAsync(kept, 1);
        await DrainAsync();
        Assert.Empty(shop.Arrived(undone));
    }

    [Fact]
    public async Task A_message_that_is_recovered_again_has_no_second_effect()
    {
        int id = shop.NextId();
        await Bus.SendAsync(new Order(id));
        await shop.UntilArrivedAsync(id, 2);
        Envelope again = Assert.Single(Bus.PreviewSubscriptions(new Order(id)));
        again.Id = shop.Envelopes[id];

        await shop.Application.Services.GetRequiredService<IWolverineRuntime>().EnqueueDirectlyAsync([again]);

        await shop.UntilAsync(() => Task.FromResult(again.Status == EnvelopeStatus.Handled));
        await DrainAsync();
        Assert.Equal(Both, shop.Arrived(id));
        Assert.Equal("1 1", await shop.RowsAsync(id));
    }

    [Fact]
    public async Task A_request_gets_its_reply_after_the_commit()
    {
        int id = shop.NextId();
        Uri queue = Assert.Single(Bus.PreviewSubscriptions(new Order(id))).Destination!;

        Shipped reply = await Bus.EndpointFor(queue)
            .InvokeAsync<Shipped>(new Order(id), timeout: TimeSpan.FromMinutes(2));

        Assert.Equal((id, "1 1"), (reply.Id, await shop.RowsAsync(id)));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("bus")]
    [InlineData("outbox")]
    [InlineData("invoke")]
    public async Task Messages_in_a_scope_are_sent_only_after_its_commit(string through)
    {
        int undone = shop.NextId(), failed = shop.NextId(), kept = shop.NextId();
        using IServiceScope request = shop.Application.Services.CreateScope();
        IDbContextOutbox<OrdersContext> outbox =
            request.ServiceProvider.GetRequiredService<IDbContextOutbox<OrdersContext>>();
        IMessageBus bus = through == "outbox" ? outbox : request.ServiceProvider.GetRequiredService<IMessageBus>();

        await OrderAsync(undone, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(failed, completes: true));
        await OrderAsync(kept, completes: true);

        await shop.UntilArrivedAsync(kept, 2);
        await DrainAsync();
        Assert.Equal(Both, shop.Arrived(kept));
        Assert.Empty(shop.Arrived(undone).Concat(shop.Arrived(failed)));

        async Task OrderAsync(int id, bool completes)
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            if (through == "invoke")
            {
                await bus.InvokeAsync(new Order(id, id == failed ? Fate.CommitFails : Fate.Commits));
            }
            else
            {
                await bus.PublishAsync(new Shipped(id));
                await bus.PublishAsync(new Noted(id));
                outbox.DbContext.Add(new Sale(id));
                await outbox.SaveChangesAndFlushMessagesAsync();
                await shop.SellAsync("stock", id, commitFails: id == failed);
            }

            if (completes)
            {
                scope.Complete();
            }
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_inbox_resolves_an_unknown_outcome()
    {
        int id = shop.NextId();
        await using NpgsqlConnection holder = new(shop.Server.ConnectionString("orders", "Pooling=false"));
        await holder.OpenAsync();
        await holder.ExecuteAsync($"""
            CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql
                AS $$BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END$$;
            CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON sales INITIALLY DEFERRED
                FOR EACH ROW WHEN (NEW.id = {id}) EXECUTE FUNCTION hold();
            SELECT pg_advisory_lock(7)
            """);
        await Bus.SendAsync(new Payment(id));
        await shop.UntilAsync(async () => await shop.Server
            .ScalarAsync("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted") == "1");

        shop.Gate.Shut();
        await holder.CloseAsync(); // the COMMIT continues, and its answer is lost
        await shop.UntilAsync(() => Task.FromResult(shop.Seen.Lines("The response to COMMIT").Length > 0));
        shop.Gate.Open();

        await shop.UntilArrivedAsync(id, 1);
        await DrainAsync();
        Assert.Equal(["shipped 1 0"], shop.Arrived(id));
    }

    /// <summary>Sends messages behind all earlier ones, and waits until the inbox has nothing unhandled.</summary>
    private async Task DrainAsync()
    {
        int last = shop.NextId();
        await Bus.SendAsync(new Noted(last));
        await Bus.SendAsync(new Shipped(last));
        await shop.UntilArrivedAsync(last, 2);
        await shop.UntilAsync(async () => await shop.Server.ScalarAsync(
            "SELECT count(*) FROM wolverine.wolverine_incoming_envelopes WHERE status <> 'Handled'", "orders") == "0");
    }
}
