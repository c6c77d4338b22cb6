using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.TestSupport;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>What the manager answers about actions that it was never asked to commit.</summary>
[Collection("Clusters")]
public sealed class OutcomeTests(Clusters clusters)
{
    [Fact]
    public async Task What_a_database_committed_alone_is_not_called_rolled_back_later()
    {
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await using NpgsqlDataSource source =
            NpgsqlDataSource.Create(clusters.Cluster.ConnectionString("orders") + ";Enlist=false");
        XaDatabase orders = new("tokyo.orders", source, PostgreSqlDialect.Instance);
        CcrClient client = await CcrClient.ConnectAsync(node.Layout.ManagerSocket);
        AtomicAction action = await client.OpenAsync();
        XaConnection connection = await action.OpenAsync(orders);
        await using (System.Data.Common.DbCommand command = connection.CreateCommand())
        {
            command.CommandText = $"UPDATE t SET v = v + 1 WHERE id = {clusters.NewRow()}";
            await command.ExecuteNonQueryAsync();
        }

        Assert.True((await action.TransCloseAsync()).IsCommitted);
        await client.DisposeAsync();

        await using CcrClient later = await CcrClient.ConnectAsync(node.Layout.ManagerSocket);
        Outcome outcome = Outcome.Active; // the answer until the manager has seen the first session end
        await Until.TrueAsync(
            async () => (outcome = (await later.AskOutcomeAsync(action.Id)).Outcome) != Outcome.Active, "it has ended");
        Assert.Equal(Outcome.Forgotten, outcome);
    }
}
