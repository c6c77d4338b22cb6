using System.Text;

namespace Ccr.Released.Tests;

/// <summary>
/// A replica of release 44657c39 kept its log and its outbox in the MariaDB database "orders-db". With such a name, the
/// origin of each has a table's creation time, which a chmod changes. The rows "time/1/" keep the first time. The
/// replica was killed after the commit record of the sale "decided" and the message "prepared".
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredCreationTimeTests
{
    private const string Orders = "orders-db";

    /// <summary>In seconds since the start of 2020: the kept times that differ from those of their tables.</summary>
    private const string Changed = """
        SELECT kept.name FROM information_schema.tables JOIN (
            SELECT 'ccr_slots' AS name, position AS seconds FROM ccr_log WHERE node LIKE 'time/1/%'
            UNION SELECT 'ccr_outbox', version FROM ccr_message_tables WHERE name LIKE 'time/1/%') AS kept
        ON table_name = kept.name AND table_schema = DATABASE()
        WHERE seconds <> TIMESTAMPDIFF(SECOND, '2020-01-01', CONVERT_TZ(create_time, @@time_zone, '+00:00'))
        ORDER BY 1
        """;

    [Fact]
    public async Task After_a_chmod_the_branches_commit_and_the_messages_are_sent()
    {
        await using StoredServer server = await StoredServer.StartAsync(
            new ServerArchive(ServerArchive.Seventh, StoredServer.MariaDb) { Name = Orders, Database = Orders },
            unpacked => Archive.RunAsync("chmod", "-R", "g+rX", unpacked.PathOf("server")));
        Assert.Equal(["ccr_outbox", "ccr_slots"], await server.ReadAsync(Changed, Orders));
        Assert.Empty(await server.SalesAsync("mail", Orders));
        Assert.Equal(2, await server.PreparedAsync());
        RecordingSender broker = new();

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr =>
            server.Configure(ccr.AddMariaDb("orders", server.TextOf(Orders)), "mail", "depot")
                .DecideInLog().UseLogInDatabase("orders").AddOutbox("orders", broker));

        await Until.TrueAsync(async () => await server.PreparedAsync() == 0, "both branches have ended", 120_000);
        await server.AssertDecidedAsync("mail", Orders, "depot");
        await broker.WaitAsync(2);
        Assert.Equal(["pending", "prepared"], broker.IdsOf("customer"));
        Assert.All(broker.Messages, one => Assert.Equal($"body of {one.Id}", Encoding.UTF8.GetString(one.Body.Span)));
    }
}
