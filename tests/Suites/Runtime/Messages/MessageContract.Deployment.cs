using System.Data.Common;
using System.Diagnostics;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <content>Lost replicas, and the tables.</content>
public abstract partial class MessageContract
{
    [Fact]
    [Trait("Category", "Long")]
    public Task Any_replica_sends_what_a_dead_one_has_left() => LoseReplicaAsync("KILL");

    [Fact]
    [Trait("Category", "Long")]
    public Task Any_replica_sends_what_a_paused_one_has_left() => LoseReplicaAsync("STOP");

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_tables_of_the_manual_are_enough_and_a_later_version_is_rejected()
    {
        Db orders = await NewAsync("orders");
        string user = $"m{orders.Own}";
        bool isMySql = !(await orders.AskAsync("SELECT version()")).Contains("MariaDB", StringComparison.Ordinal);
        await orders.AskAsync($"CREATE USER {user}" + (!orders.IsMariaDb ? "" : $"; GRANT INSERT ON t TO {user}; "
            + $"GRANT PROCESS{(isMySql ? ", XA_RECOVER_ADMIN" : "")} ON *.* TO {user}"));
        await using (CcrRuntime ccr = await StartAloneAsync(Broker, orders with { User = user }))
        {
            Exception denied = await Assert.ThrowsAsync<InvalidOperationException>(() => CommitAsync(ccr, "denied"));
            Assert.Contains("A DBA can create them", denied.Message, StringComparison.Ordinal);
            string engine = !orders.IsMariaDb ? "postgresql" : isMySql ? "mysql" : "mariadb";
            Assert.Contains($"'ccrctl sql {engine} --user {user} --messages'", denied.Message);

            await SetupScript.RunAsync(orders, user, "--messages");
            await CommitAsync(ccr, "granted", "k");
            Assert.True(await ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("a", "b", cancel)));
            await HasRowsAsync(orders, "outbox", 0);
            Assert.Equal(["granted"], Broker.Bodies);
        }

        await orders.AskAsync($"UPDATE {Table(orders, "message_tables")} SET version = 2");
        await using CcrRuntime old = await StartAloneAsync(Broker, orders);
        Exception newer = await Assert.ThrowsAsync<InvalidOperationException>(() => CommitAsync(old, "never"));
        Assert.Contains("version 2", newer.Message, StringComparison.Ordinal);
        Assert.Equal(HealthLevel.Unknown, (await ProblemAsync(old, ProblemKinds.CheckFailed, "The inbox's")).Level);
        await CcrctlAsync(3, orders, "list");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Replicas_that_start_together_can_all_create_the_tables()
    {
        for (int round = 0; round < 4; round++)
        {
            Db orders = await NewAsync("orders");
            string text = $"{orders.Text};Pooling=false";
            DbConnection Connect() => orders.IsMariaDb ? new MySqlConnection(text) : new NpgsqlConnection(text);
            DatabaseKind kind = new DatabasesOptions().Kinds.Find(orders.IsMariaDb ? "mysql" : "postgresql")!;
            DbConnection[] replicas = [.. Enumerable.Range(0, 8).Select(_ => Connect())];
            await Task.WhenAll(replicas.Select(one => one.OpenAsync()));

            await Task.WhenAll(replicas.Select(one => kind.Store!.CreateAsync(one, default)));
            string?[] objections = await Task.WhenAll(
                replicas.Select(one => kind.Dialect.DecisionsOf(Connect)!.ProvideAsync(one, isAskedFor: true)));
            bool[] exist = await Task.WhenAll(replicas.Select((one, i) =>
                (i % 2 == 0 ? kind.Messages!.InboxTables : kind.Messages!.OutboxTables)
                    .ProvideAsync(one, isNeeded: true, default)));

            Assert.All(objections, Assert.Null);
            Assert.All(exist, Assert.True);
            await Task.WhenAll(replicas.Select(one => one.DisposeAsync().AsTask()));
        }
    }

    /// <summary>The replica is lost while it sends, and with a half committed transaction.</summary>
    protected static async Task LoseAsync(Worker lost, string signal, Db orders, Db stock)
    {
        await HoldCommitAsync(lost, orders, stock);
        await lost.SignalAsync(signal);
        stock.Gate.Open();
    }

    protected async Task LoseReplicaAsync(string signal)
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        await using Worker lost = await Worker.StartAsync([.. DefaultsOf(orders, stock), "Outbox=orders"]);
        await LoseAsync(lost, signal, orders, stock);
        bool wasEarly = false;
        Broker.Before = async bodies => wasEarly |= bodies.Contains("2") && !await stock.HasAsync(2);

        await StartShopAsync(Broker, orders, stock);
        await Until.TrueAsync(() => Adopted.Length > 0 || Broker.Bodies.Length == 2, "the slot is taken over", 60_000);
        long takenOver = Stopwatch.GetTimestamp();
        await TimedAsync("Both arrived", Broker.HasAsync(2));

        Assert.Equal(["1", "2"], Broker.Bodies);
        Assert.False(wasEarly);
        Assert.InRange(Stopwatch.GetElapsedTime(takenOver).TotalSeconds, 0, 40); // the server's own timeout is 60 s
        await RecoveredAsync(orders, stock);
    }
}
