namespace Ccr.Clustering.Tests;

/// <summary>Staging runs on a snapshot of production's etcd, and production keeps running.</summary>
[Trait("Category", "Long")]
public sealed class CloneTests(ITestOutputHelper output) : NodeTest(output)
{
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    [Fact]
    public async Task No_address_and_no_key_of_a_copied_slot_is_used()
    {
        await NewEtcd().StartAsync();
        ClusterStore production = Store("osaka", new ClusterOptions { Etcd = [Etcd.Urls], LeaseMs = 600_000 }.Check());
        ClusterSlot osaka = await ClaimAsync(production);
        osaka.Address = "127.0.0.1:1";
        osaka.Write("address", "key"u8);
        ClusterPlaces places = new(production.Cluster, () => [new Place("files", Osaka, "files", 1, [osaka.Address])]);
        await EventuallyAsync(() =>
        {
            osaka.Check(osaka.Record.Origin);
            places.Heartbeat.Beat();
            return places.Find("files").Places.SingleOrDefault();
        });
        Assert.Equal(osaka.Address, (await EventuallyAsync(() => osaka.Find(Osaka))).Address);

        using LocalEtcd copy = await CopyAsync();
        ClusterStore staging = Store("kyoto", Options(copy.Urls));
        ClusterSlot kyoto = await ClaimAsync(staging);

        Assert.Equal("", (await EventuallyAsync(() => kyoto.Find(Osaka))).Address);
        Assert.Empty(await EventuallyAsync(() => kyoto.ReadStateOf(Osaka, "address") ?? []));
        Assert.Empty(await EventuallyAsync(() => new ClusterPlaces(staging.Cluster, () => []).Find("files").Places));
    }

    [Fact]
    public async Task The_original_rejects_a_node_whose_log_was_accepted_in_the_copy()
    {
        await NewEtcd().StartAsync();
        Start("tokyo");
        Start("osaka");
        await AtAsync("tokyo", "(?i)committed", "run", "osaka.files:value write old");
        using LocalEtcd copy = await CopyAsync();
        string staging = $"{copy.Urls}/shop";
        await CtlUntilAsync("is accepted", "cluster", "accept", "tokyo", "--cluster", staging, "--yes", "--i-know");

        Run("clone", null, "--node", "tokyo", "--data", Layout("clone").Root, "--cluster", staging);

        await Until.TrueAsync(
            () => Transport.NodeFiles.ReadText(OutputOf("osaka")).Contains("from another log store"),
            "osaka rejects the link",
            60_000);
        await AtAsync("tokyo", "(?i)committed", "run", "osaka.files:value write new");
    }

    private async Task<LocalEtcd> CopyAsync()
    {
        string snapshot = Path.Combine(Etcd.Folder, "snapshot");
        Etcd.Save(snapshot);
        LocalEtcd copy = new(1) { Flags = Etcd.Flags };
        await copy.StartAsync();
        copy.Restore(snapshot);
        await copy.StartAsync();
        return copy;
    }
}
