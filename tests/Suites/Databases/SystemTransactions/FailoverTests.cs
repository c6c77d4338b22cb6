using System.Globalization;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Time.Testing;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>
/// A standby that never heard of a driver's PREPARE takes the primary's place, and gives the number of that transaction
/// to another one, before the driver commits.
/// </summary>
[Trait("Category", "Integration")]
public sealed class FailoverTests
{
    [Fact]
    public async Task A_branch_that_the_new_primary_never_had_is_damage_where_the_manager_decides()
    {
        await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        await using RealNode node = await RealNode.StartAsync(orders, stock);
        await KeepStandbyAsync(stock);
        await using CcrClient client = await CcrClient.ConnectAsync(node.Socket);
        await using CcrTransactions ccr = new(client, node.Databases);
        Guid name;
        using (TransactionScope scope = Scope())
        {
            ccr.Assist("orders", "stock");
            name = Transaction.Current!.TransactionInformation.DistributedIdentifier;
            Transaction.Current.EnlistVolatile(
                new Cache { OnCommit = () => Blocking.Run(new ValueTask<ulong>(FailOverAsync(stock))) },
                EnlistmentOptions.None);
            await ExecuteAsync(node.OrdersText, "INSERT INTO orders VALUES (1, 'a bicycle')");
            await ExecuteAsync(node.StockText, "UPDATE stock SET left_over = left_over - 1");
            scope.Complete(); // Npgsql swallows that it could not commit
        }

        IsInDoubt(await node.DamageOfAsync(ActionOf(name)));
        Assert.Equal("10", await stock.ScalarAsync("SELECT left_over FROM stock", "stock"));
    }

    [Fact]
    public async Task A_branch_that_the_new_primary_never_had_is_damage_where_a_database_decides()
    {
        DecidedShop shop = new();
        await shop.InitializeAsync();
        try
        {
            await KeepStandbyAsync(shop.Stock);
            await shop.DecidesAsync();
            Guid name = await shop.BuyAsync(onDecided: () => FailOverAsync(shop.Stock));
            IsInDoubt(await shop.DamageOfAsync(ActionOf(name)));
        }
        finally
        {
            await shop.DisposeAsync();
        }
    }

    /// <summary>The application looked while the database was down, and left its branches to the manager.</summary>
    [Fact]
    public async Task An_ordinary_restart_leaves_no_doubt()
    {
        FakeTimeProvider time = new();
        DecidedShop shop = new() { Time = time };
        await shop.InitializeAsync();
        try
        {
            await Until.TrueAsync(async () => await shop.CounterAsync("live") == 0, "the manager has nothing to do");
            await shop.BuyAsync();
            await shop.Stock.KillAsync();
            time.Advance(TimeSpan.FromSeconds(2));
            await Until.TrueAsync(
                async () => await shop.CounterAsync("live") > 0, "the manager hears that it is to look");
            await shop.Stock.StartAsync();
            await Until.TrueAsync(async () => await shop.CounterAsync("live") == 0, "the manager has looked");

            Assert.Equal(0, await shop.CounterAsync("damaged"));
            Assert.Equal(0, await shop.MissingAsync());
        }
        finally
        {
            await shop.DisposeAsync();
        }
    }

    private static void IsInDoubt(Damage damage)
    {
        Assert.Equal(DamageTaken.Unknown, damage.Taken);
        Assert.Contains("was replaced by a copy", damage.Text, StringComparison.Ordinal);
    }

    private static AtomicActionId ActionOf(Guid name)
    {
        Assert.True(AssistedName.TryParse($"{name}/1", out AssistedName assisted));
        return assisted.ActionAt(NodeName.Parse("osaka"));
    }

    private static async Task KeepStandbyAsync(PostgreSqlCluster cluster)
    {
        await cluster.StopAsync();
        await cluster.KeepStandbyAsync();
        await cluster.StartAsync();
    }

    /// <summary>Returns when others have committed at the new primary until the branch's number was given.</summary>
    private static async Task<ulong> FailOverAsync(PostgreSqlCluster cluster)
    {
        ulong number = ulong.Parse(
            await cluster.ScalarAsync("SELECT transaction::text FROM pg_prepared_xacts"), CultureInfo.InvariantCulture);
        await cluster.FailOverAsync();
        ulong last = 0;
        while (last < number)
        {
            last = ulong.Parse(
                await cluster.ScalarAsync("SELECT pg_current_xact_id()::text"), CultureInfo.InvariantCulture);
        }

        Assert.Equal("committed", await cluster.ScalarAsync($"SELECT pg_xact_status('{number}'::xid8)"));
        return number;
    }

    private static async Task ExecuteAsync(string connectionString, string sql)
    {
        await using NpgsqlConnection connection = new(connectionString);
        await connection.OpenAsync();
        await connection.RunAsync(sql);
    }
}
