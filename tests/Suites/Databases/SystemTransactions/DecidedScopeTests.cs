using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Npgsql;

namespace Ccr.SystemTransactions.Tests;

/// <summary>Unmodified Npgsql connections, and one of the databases decides (ADR 0012).</summary>
public sealed class DecidedScopeTests(DecidedShop shop) : IClassFixture<DecidedShop>
{
    [Fact]
    public async Task The_manager_hears_of_nothing_that_ends_well()
    {
        await shop.DecidesAsync();
        long before = await shop.HeardOfAsync();
        for (int i = 0; i < 10; i++)
        {
            await shop.BuyAsync();
        }

        Assert.Equal(before, await shop.HeardOfAsync());
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_failed_branch_that_looks_prepared_is_refused()
    {
        TransactionAbortedException e = await Assert.ThrowsAsync<TransactionAbortedException>(() => shop.BuyAsync(
            more: async () =>
            {
                await using NpgsqlConnection stock = new(shop.StockText);
                await stock.OpenAsync();
                await Assert.ThrowsAsync<PostgresException>(() => stock.RunAsync("SELECT 1 / 0"));
            }));
        Assert.Contains("2 connections are enlisted", e.InnerException!.Message, StringComparison.Ordinal);
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    public async Task A_driver_that_votes_no_undoes_the_others()
    {
        await shop.DecidesAsync();
        await Assert.ThrowsAsync<TransactionAbortedException>(() => shop.BuyAsync(
            more: async () =>
            {
                await using NpgsqlConnection stock = new(shop.StockText);
                await stock.OpenAsync();
                await stock.RunAsync("CREATE TEMP TABLE scratch (i int)"); // PREPARE TRANSACTION refuses that
            }));
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    public async Task What_the_manager_has_rolled_back_meanwhile_cannot_be_decided_any_more()
    {
        await shop.DecidesAsync();
        TransactionAbortedException e = await Assert.ThrowsAsync<TransactionAbortedException>(
            () => shop.BuyAsync(onPrepared: name => shop.Orders.ExecuteAsync(
                $"INSERT INTO ccr.decisions VALUES ('{name}', false)", "orders")));
        Assert.Contains("rolled the transaction back", e.InnerException!.Message, StringComparison.Ordinal);
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    public async Task A_lost_answer_of_the_database_that_decides_is_settled()
    {
        await shop.DecidesAsync();
        Task ending = Task.CompletedTask;
        TransactionAbortedException e = await Assert.ThrowsAsync<TransactionAbortedException>(() => shop.BuyAsync(
            onPrepared: _ =>
            {
                TaskCompletionSource isLocked = new();
                ending = EndAsync(isLocked);
                return isLocked.Task;
            }));
        await ending;
        Assert.Contains("had not committed", e.InnerException!.Message, StringComparison.Ordinal);
        Assert.Contains(shop.Log, l => l.Contains("is being queried", StringComparison.Ordinal));
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    public async Task A_lost_table_costs_one_scope_and_is_made_again()
    {
        await shop.DecidesAsync();
        await shop.Orders.ExecuteAsync("DROP SCHEMA ccr CASCADE", "orders");
        TransactionAbortedException e =
            await Assert.ThrowsAsync<TransactionAbortedException>(() => shop.BuyAsync());
        Assert.Contains("ccr.decisions", e.InnerException!.Message, StringComparison.Ordinal);
        await shop.DecidesAsync();
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task What_a_driver_leaves_prepared_the_manager_ends_while_the_application_lives()
    {
        await shop.DecidesAsync();
        await shop.BuyAsync(onDecided: shop.Stock.KillAsync); // Npgsql swallows what comes of it
        await shop.Stock.StartAsync();
        Assert.Equal(0, await shop.MissingAsync());
    }

    [Fact]
    public async Task A_branch_that_an_administrator_undid_is_damage()
    {
        await shop.DecidesAsync();
        Task<CcrDamagedEventArgs> told = DamageAsync();
        await shop.BuyAsync(onDecided: () => Administrator.UndoAsync(shop.Stock, "stock"));
        await IsDamageAsync(await told);
        Assert.Contains(shop.Log, l => l.Contains("The manager keeps this record", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_branch_undone_in_managed_mode_is_damage_too()
    {
        await shop.DecidesAsync();
        Task<CcrDamagedEventArgs> told = DamageAsync();
        await using NpgsqlConnection other = await LockAsync();
        TransactionScope scope = ScopeFixture.Scope();
        await (await shop.Ccr.OpenAsync("orders")).RunAsync("INSERT INTO orders VALUES (-1, 'a bicycle')");
        await (await shop.Ccr.OpenAsync("stock")).RunAsync("UPDATE stock SET left_over = left_over - 1");
        scope.Complete();
        Task undone = Task.Run(async () =>
        {
            await Administrator.UndoAsync(shop.Stock, "stock");
            await other.RunAsync("COMMIT"); // and orders decides
        });
        TransactionInDoubtException thrown = Assert.Throws<TransactionInDoubtException>(scope.Dispose);
        Assert.IsType<Ccr.Client.CcrDamageException>(thrown.InnerException);
        await undone;
        await IsDamageAsync(await told);
    }

    private Task<CcrDamagedEventArgs> DamageAsync()
    {
        TaskCompletionSource<CcrDamagedEventArgs> damaged = new();
        shop.Ccr.Damaged += (_, e) => damaged.TrySetResult(e);
        return damaged.Task.WaitAsync(TimeSpan.FromSeconds(20));
    }

    /// <summary>The manager had heard nothing of the action, and keeps its damage all the same (SEM-4).</summary>
    private async Task IsDamageAsync(CcrDamagedEventArgs told)
    {
        Assert.True(told.IsCommitted);
        Assert.Single(told.Damages);
        Damage kept = await shop.DamageOfAsync(told.Action);
        Assert.Equal(DamageTaken.RolledBack, kept.Taken);
        Assert.Contains("stock", kept.Text, StringComparison.Ordinal);
        Assert.Equal(1, await shop.MissingAsync());
        await shop.Stock.ExecuteAsync("UPDATE stock SET left_over = left_over - 1", "stock"); // by hand
    }

    /// <summary>A session that keeps everybody from deciding, until it commits.</summary>
    private async Task<NpgsqlConnection> LockAsync()
    {
        NpgsqlConnection other = new(shop.OrdersText + ";Enlist=false");
        await other.OpenAsync();
        await other.RunAsync("BEGIN; LOCK TABLE ccr.decisions IN EXCLUSIVE MODE");
        return other;
    }

    /// <summary>Ends the session that decides while the other database keeps it waiting.</summary>
    private async Task EndAsync(TaskCompletionSource isLocked)
    {
        await using NpgsqlConnection other =
            new($"{shop.StockText};Enlist=false;Username={HostedPostgreSql.Superuser}");
        await other.OpenAsync();
        await other.RunAsync("BEGIN; LOCK TABLE pg_database IN ACCESS EXCLUSIVE MODE");
        isLocked.SetResult();
        await Until.TrueAsync(
            async () => await shop.Orders.ScalarAsync(
                "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
                + "WHERE state = 'idle in transaction' AND query LIKE '%INTO ccr.decisions%'") != "0",
            "the decision is proposed");
        await other.RunAsync("COMMIT");
    }
}
