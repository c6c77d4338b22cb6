using Ccr.Clustering;
using Ccr.Demo;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.Released.Tests;

/// <summary>The etcd of release 3ea278a1 has the databases of a killed node, and the winner of a failover.</summary>
[Trait("Category", "Long")]
[Needs("xz etcd")]
public sealed class StoredClusterKeysTests : IDisposable
{
    private readonly DirectoryInfo _scratch = TestFolder.Create();

    public void Dispose() => _scratch.Delete(recursive: true);

    [Fact]
    public async Task The_claim_still_wins_and_a_successor_learns_which_database_it_needs()
    {
        await Archive.UnpackAsync("etcd", _scratch.FullName, ServerArchive.Fifth);
        string url = $"http://127.0.0.1:{KeptPort.Take()}";
        using ServiceProcess etcd = ServiceProcess.Start(
            [
                "etcd", $"--data-dir={_scratch.FullName}/etcd/member", $"--listen-client-urls={url}",
                $"--advertise-client-urls={url}", $"--listen-peer-urls=http://127.0.0.1:{KeptPort.Take()}",
            ],
            null, Path.Combine(_scratch.FullName, "log"));
        using ClusterConnection cluster = new(new() { Etcd = [url], Name = "released" }, NullLogger.Instance);
        await Until.TrueAsync(() => Record.Exception(() => cluster.ReadSlot("tokyo")) is null, "etcd runs", 120_000);

        Assert.Equal(("osaka", (UInt128)0xaeacd753277a2946), ClusterRegister.Claim(cluster, 0xabc123, "tokyo"));
        Assert.Equal(
            ["orders (127.0.0.2/26501/orders on db)"],
            DatabaseRegistry.MissingInCluster(cluster.ReadSlot("tokyo").State.GetValueOrDefault, null, new()));
    }
}
