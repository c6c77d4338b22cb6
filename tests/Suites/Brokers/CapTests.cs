using System.Transactions;
using Dapper;
using DotNetCore.CAP;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Ccr.Brokers.Tests;

/// <summary>CAP with UseCcrTransactions, its PostgreSQL storage, and a transport that records what it gets.</summary>
public sealed class CapTests(CapShop shop) : IClassFixture<CapShop>
{
    private ICapPublisher Publisher => shop.Application.Services.GetRequiredService<ICapPublisher>();

    [Theory]
    [InlineData("async")]
    [InlineData("sync")]
    [InlineData("delayed")]
    [InlineData("own transaction")]
    public async Task A_message_is_stored_in_the_scope_and_sent_only_after_its_commit(string how)
    {
        int undone = shop.NextId(), failed = shop.NextId(), kept = shop.NextId();

        await OrderAsync(undone, completes: false);
        await Assert.ThrowsAsync<TransactionAbortedException>(() => OrderAsync(failed, completes: true));
        await OrderAsync(kept, completes: true);

        await shop.UntilArrivedAsync(kept, 1); // CAP sends in order
        Assert.Equal(["sold 1 1"], shop.Arrived(kept));
        Assert.Empty(shop.Arrived(undone).Concat(shop.Arrived(failed)));
        Assert.Equal("0 0 1", $"{await StoredAsync(undone)} {await StoredAsync(failed)} {await StoredAsync(kept)}");

        async Task OrderAsync(int id, bool completes)
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await PublishAsync(how, id);
            await shop.SellAsync("orders", id);
            await shop.SellAsync("stock", id, commitFails: id == failed);
            Assert.Equal("0", await StoredAsync(id));
            if (completes)
            {
                scope.Complete();
            }
        }
    }

    [Fact]
    public async Task A_rollback_to_a_savepoint_undoes_its_messages()
    {
        (int[] kept, int undone) = await shop.PublishInSavepointsAsync(id => PublishAsync("async", id));

        await Task.WhenAll(kept.Select(id => shop.UntilArrivedAsync(id, 1)));
        Assert.Empty(shop.Arrived(undone));
    }

    [Fact]
    public async Task Outside_a_transaction_a_message_is_sent_at_once()
    {
        int id = shop.NextId();

        await PublishAsync("async", id);

        await shop.UntilArrivedAsync(id, 1);
        Assert.Equal("1", await StoredAsync(id));
    }

    /// <summary>CAP's own transaction is that of a driver's connection.</summary>
    [Theory]
    [InlineData("async", true)]
    [InlineData("async", false)]
    [InlineData("delayed", true)]
    [InlineData("delayed", false)]
    public async Task Rows_and_messages_are_the_same_as_with_the_librarys_own_transaction(string how, bool commits)
    {
        int own = shop.NextId(), joined = shop.NextId(), last = shop.NextId();
        await using (NpgsqlConnection connection = new(shop.Server.ConnectionString("orders")))
        {
            using ICapTransaction transaction = connection.BeginTransaction(Publisher);
            await connection.ExecuteAsync($"INSERT INTO sales VALUES ({own})");
            await PublishAsync(how, own);
            await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
        }

        await Record.ExceptionAsync(() => shop.Ccr.RunAsync(async _ =>
        {
            await shop.SellAsync("orders", joined, commitFails: !commits);
            await PublishAsync(how, joined);
        }));

        await PublishAsync(how, last);
        await Task.WhenAll((commits ? [own, joined] : (int[])[last]).Select(id => shop.UntilArrivedAsync(id, 1)));
        Assert.Equal(shop.Arrived(own), shop.Arrived(joined));
        Assert.Equal(await StoredAsync(own), await StoredAsync(joined));
        Assert.Equal(commits ? "1 0" : "0 0", await shop.RowsAsync(joined));
    }

    /// <summary>The subscriber writes both databases with RunAsync, and its result goes to the callback.</summary>
    [Fact]
    public async Task A_callback_gets_the_same_answer_as_with_the_librarys_own_transaction()
    {
        int own = shop.NextId(), undone = shop.NextId(), joined = shop.NextId();
        await using (NpgsqlConnection connection = new(shop.Server.ConnectionString("orders")))
        {
            using ICapTransaction transaction = connection.BeginTransaction(Publisher);
            await Publisher.PublishAsync("ask", own, "answer");
            await transaction.CommitAsync();
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => shop.Ccr.RunAsync(async cancel =>
        {
            await Publisher.PublishAsync("ask", undone, "answer", cancel);
            throw new InvalidDataException();
        }));
        await shop.Ccr.RunAsync(cancel => Publisher.PublishAsync("ask", joined, "answer", cancel));

        await Task.WhenAll(shop.UntilArrivedAsync(own, 1), shop.UntilArrivedAsync(joined, 1));
        Assert.Equal(["answer 1 1", "answer 1 1"], [.. shop.Arrived(own), .. shop.Arrived(joined)]);
        Assert.Equal(("0 0", 0), (await shop.RowsAsync(undone), shop.Arrived(undone).Length));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_storage_can_be_that_of_a_context_with_UseCcr()
    {
        CapShop other = new() { UsesContext = true };
        await other.InitializeAsync();
        ICapPublisher publisher = other.Application.Services.GetRequiredService<ICapPublisher>();

        await other.Ccr.RunAsync(cancel => publisher.PublishAsync("sold", 1, cancellationToken: cancel));

        await other.UntilArrivedAsync(1, 1);
        Assert.Equal(["sold 0 0"], other.Arrived(1));
        await other.DisposeAsync();
    }

    private async Task PublishAsync(string how, int id)
    {
        switch (how)
        {
            case "async":
                await Publisher.PublishAsync($"sold.{id}", id);
                break;
            case "sync":
                await Task.Run(() => Publisher.Publish($"sold.{id}", id));
                break;
            case "delayed":
                await Publisher.PublishDelayAsync(TimeSpan.FromMilliseconds(1), $"sold.{id}", id);
                break;
            default:
                using (ICapTransaction own = (await shop.Ccr.OpenAsync("orders")).BeginTransaction(Publisher))
                {
                    await Publisher.PublishAsync($"sold.{id}", id);
                    await own.CommitAsync();
                }

                break;
        }
    }

    private Task<string> StoredAsync(int id) =>
        shop.Server.ScalarAsync($"SELECT count(*) FROM cap.published WHERE \"Name\" = 'sold.{id}'", "orders");
}
