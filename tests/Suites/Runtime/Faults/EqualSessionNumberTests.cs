using System.Data.Common;
using System.Reflection;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>
/// Each server numbers its own sessions. A connection outside the transaction is not taken for one inside it that has
/// the same number on another server. Each database of these tests has a port of its own, like a server.
/// </summary>
[Trait("Category", "Integration")]
public sealed class EqualSessionNumberTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Insert = "INSERT INTO t VALUES (1)";
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_write_on_an_earlier_connection_fails_the_transaction(bool isMariaDb, bool isEnlisted)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using DbDataSource ordersSource = SourceOf(orders), stockSource = SourceOf(stock);
        await using DbConnection earlier = await stockSource.OpenConnectionAsync();

        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(async cancel =>
        {
            await using DbConnection? enlisted = isEnlisted ? await ordersSource.OpenConnectionAsync(cancel) : null;
            DbConnection inside = enlisted ?? await ccr.OpenAsync("orders", cancel);
            await inside.ExecuteAsync(Insert);
            await CopyNumberAsync(inside, earlier);
            await earlier.ExecuteAsync(Insert);
        }));

        Assert.Equal(RefusalCode.EffectOutside, error.Refusal.Code);
        Assert.Contains("written to stock on a driver's own connection", error.Message);
        await AssertEndedAsync(1, isThere: false, orders);
    }

    [Fact]
    public async Task A_context_without_UseCcr_is_rejected_before_it_writes()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using DbDataSource source = SourceOf(stock);
        await using DbConnection earlier = await source.OpenConnectionAsync();
        await using DbContext context = new(new DbContextOptionsBuilder().UseNpgsql(earlier).Options);

        await using AtomicAction action = await ccr.BeginAsync();
        using (CcrAmbient.Enter(action))
        {
            await CopyNumberAsync(await ccr.OpenAsync("orders"), earlier);
            await Assert.ThrowsAsync<InvalidOperationException>(() => context.Database.ExecuteSqlRawAsync(Insert));
        }

        await AssertEndedAsync(1, isThere: false, stock);
    }

    private static DbDataSource SourceOf(Db database) =>
        database.IsMariaDb ? new MySqlDataSource(database.Text) : NpgsqlDataSource.Create(database.Text);

    /// <summary>A server cannot be asked for a certain number, so this changes the one that the driver keeps.</summary>
    private static async Task CopyNumberAsync(DbConnection from, DbConnection to)
    {
        await using DbCommand ask = from.CreateCommand();
        ask.CommandText = to is MySqlConnection ? "SELECT CONNECTION_ID()" : "SELECT pg_backend_pid()";
        int number = int.Parse($"{await ask.ExecuteScalarAsync()}");
        if (to is MySqlConnection)
        {
            object session = typeof(MySqlConnection).GetField("m_session", Any)!.GetValue(to)!;
            session.GetType().GetProperty("ConnectionId", Any)!.SetValue(session, number);
            object tags = session.GetType().GetProperty("ActivityTags", Any)!.GetValue(session)!;
            ((IDictionary<string, object>)tags)["db.connection_id"] = $"{number}";
        }
        else
        {
            object session = typeof(NpgsqlConnection).GetProperty("Connector", Any)!.GetValue(to)!;
            session.GetType().GetProperty("BackendProcessId", Any)!.SetValue(session, number);
        }

        Assert.Equal(number, DriverTraits.BackendOf(to));
    }
}
