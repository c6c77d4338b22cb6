using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Databases.Testing;

namespace Ccr.Released.Tests;

/// <summary>
/// Two backups of format 2 by release 824f871f, with a caller, its service and the database audit. No transaction ran
/// between them, so only their IDs differ. The ID is a decision row in the caller's dump, and a schema in the others.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs("xz postgres")]
public sealed class StoredBackupIdsTests : IDisposable
{
    private static readonly string[] Databases = ["audit", StoredServices.Service, StoredServices.Caller];

    private readonly DirectoryInfo _scratch = TestFolder.Create();

    public void Dispose() => _scratch.Delete(recursive: true);

    [Fact]
    public async Task Each_dump_is_verified_and_the_caller_commits_with_its_service()
    {
        await Archive.UnpackAsync("backups", _scratch.FullName, ServerArchive.Sixth);
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.ExecuteAsync("CREATE ROLE shop");
        foreach (string name in Databases)
        {
            await RestoreAsync(server, name, "monday");
        }

        // The time of the caller's ID row is a part of the summary of its tables, which is compared first.
        foreach (string name in Databases)
        {
            await RestoreAsync(server, name, "tuesday");
            (int refused, string why) = await AfterRestoreAsync(server);
            Assert.Equal(1, refused);
            Assert.Contains(
                name == StoredServices.Caller ? $"The tables in {name} differ" : $"{name} lacks the ID of this backup",
                why, StringComparison.Ordinal);
            await RestoreAsync(server, name, "monday");
        }

        (int code, string output) = await AfterRestoreAsync(server);

        Assert.True(code == 0, output);
        Assert.Equal(Databases, JsonNode.Parse(output)!["verified"]!.AsArray().Select(one => $"{one}").Order());
        await using StoredServices services = new(name => server.TcpConnectionString(name));
        await services.StartAsync(StoredServices.Service);
        await services.StartAsync(StoredServices.Caller);
        await services.SellAsync("new");
        foreach (string name in (string[])[StoredServices.Caller, StoredServices.Service])
        {
            Assert.Equal(
                name == StoredServices.Caller ? "new old0 old1 old2 old3" : "new old1 old2 old3",
                await server.ScalarAsync("SELECT string_agg(sale, ' ' ORDER BY sale) FROM sales", name));
        }
    }

    private async Task RestoreAsync(PostgreSqlCluster server, string name, string backup)
    {
        await server.ExecuteAsync($"DROP DATABASE IF EXISTS {name} WITH (FORCE)");
        await server.ExecuteAsync($"CREATE DATABASE {name}");
        await Archive.RunAsync(
            "pg_restore", "--exit-on-error", "-h", "127.0.0.1", "-p", $"{server.Port}", "-U", "ccr", "-d", name,
            Path.Combine(_scratch.FullName, "backups", backup, $"{name}.dump"));
    }

    private async Task<(int Code, string Output)> AfterRestoreAsync(PostgreSqlCluster server)
    {
        using StringWriter output = new();
        Terminal terminal = new(output, output, TextReader.Null, interactive: false)
        {
            Variable = name =>
                name.Split("__") is ["ConnectionStrings", var database] ? server.TcpConnectionString(database) : null,
        };
        int code = await CommandLine.RunAsync(
            [
                "after-restore", Path.Combine(_scratch.FullName, "backups", "monday"), "--production", "--json",
                "--store", server.TcpConnectionString(StoredServices.Caller),
            ],
            terminal, CancellationToken.None);
        return (code, $"{output}");
    }
}
