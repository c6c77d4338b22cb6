using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Databases.Testing;
using Ccr.Messaging;
using Npgsql;

namespace Ccr.Released.Tests;

/// <summary>Backups by ccrctl of release 3ea278a1. Each has the sale "decided" and two pending messages.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredBackupsTests : IDisposable
{
    private static readonly string[] Databases = ["orders", "stock", "north"];

    private readonly DirectoryInfo _scratch = TestFolder.Create();

    public void Dispose() => _scratch.Delete(recursive: true);

    [Theory]
    [InlineData("--production")]
    [InlineData("--copy")]
    public async Task The_dumps_are_accepted_on_a_new_server(string use)
    {
        await Archive.UnpackAsync("backups", _scratch.FullName, ServerArchive.Fifth);
        string backup = Path.Combine(_scratch.FullName, "backups", "dumps");
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.ExecuteAsync("CREATE ROLE shop");
        foreach (string name in Databases)
        {
            await server.ExecuteAsync($"CREATE DATABASE {name}");
            await Archive.RunAsync(
                "pg_restore", "--exit-on-error", "-h", "127.0.0.1", "-p", $"{server.Port}", "-U", "ccr", "-d", name,
                Path.Combine(backup, $"{name}.dump"));
        }

        await AssertAcceptedAsync(backup, use, prepared: 0, name => server.TcpConnectionString(name));
    }

    /// <summary>The sale "undecided" was prepared on both servers. The sale "late" follows the point.</summary>
    [Theory]
    [InlineData("--production")]
    [InlineData("--copy")]
    public async Task The_restore_point_is_accepted_and_its_branches_are_rolled_back(string use)
    {
        await using StoredServer orders = await RecoverAsync("orders", 26504);
        await using StoredServer stock = await RecoverAsync("stock", 26505);
        foreach (StoredServer server in (StoredServer[])[orders, stock])
        {
            await Until.TrueAsync(
                async () => await server.ReadAsync("SELECT pg_is_in_recovery()", "postgres") is ["False"],
                "the server is promoted", 120_000);
        }

        await AssertAcceptedAsync(
            orders.PathOf("point"), use, prepared: 2,
            name => (name is "stock" or "audit" ? stock : orders).TextOf(name));
    }

    private static Task<StoredServer> RecoverAsync(string name, int port) => StoredServer.StartAsync(
        new ServerArchive(ServerArchive.Fifth, StoredServer.PostgreSql)
        {
            Name = "backups",
            Data = name,
            Database = name,
            Port = port,
        },
        async server =>
        {
            JsonNode manifest = JsonNode.Parse(await File.ReadAllTextAsync(server.PathOf("point/manifest.json")))!;
            await File.WriteAllTextAsync(server.PathOf($"{name}/recovery.signal"), "");
            await File.AppendAllTextAsync(server.PathOf($"{name}/postgresql.auto.conf"), $"""
                restore_command = 'cp ../{name}-wal/%f %p'
                recovery_target_name = '{manifest["restorePoint"]}'
                recovery_target_action = promote
                """);
        });

    private static async Task AssertAcceptedAsync(string backup, string use, int prepared, Func<string, string> textOf)
    {
        using StringWriter output = new();
        Terminal terminal = new(output, output, TextReader.Null, interactive: false)
        {
            Variable = name => name.Split("__") is ["ConnectionStrings", var database] ? textOf(database) : null,
        };

        int code = await CommandLine.RunAsync(
            ["after-restore", backup, use, "--store", textOf("orders"), "--json"], terminal, CancellationToken.None);

        Assert.True(code == 0, $"{output}");
        Assert.Equal(prepared, (int)JsonNode.Parse($"{output}")!["rolledBack"]!);
        foreach (string name in Databases)
        {
            await using NpgsqlDataSource source = NpgsqlDataSource.Create(textOf(name));
            await using NpgsqlCommand sales = source.CreateCommand("SELECT string_agg(sale, ' ') FROM sales");
            Assert.Equal("decided", await sales.ExecuteScalarAsync());
        }

        RecordingSender broker = new();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr => ccr.UseName("books").UseLogInDatabase("orders")
            .AddPostgreSql("orders", textOf("orders")).AddPostgreSql("stock", textOf("stock"))
            .AddOutbox("orders", broker));
        await ccr.RunAsync(async cancel => await ccr.Outbox.SendAsync(
            new OutboxMessage("shipping", new byte[1]) { Id = "new", Key = "customer" }, cancel));
        string[] expected = use == "--copy" ? ["new"] : ["first", "second", "new"];
        await broker.WaitAsync(expected.Length);
        Assert.Equal(expected, broker.IdsOf("customer"));
    }
}
