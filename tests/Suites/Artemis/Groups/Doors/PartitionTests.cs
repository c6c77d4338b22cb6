using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>
/// Primary, backup and witness lose each other in every way, while customers reach them all. Two primaries whose
/// answers leave would give a number twice, and the ledger would find the orders of one of them undone.
/// </summary>
[Trait("Category", "Long")]
public sealed class PartitionTests
{
    [Fact]
    public async Task Never_do_the_answers_of_two_primaries_leave()
    {
        using Shopping shop = await Shopping.OpenAsync();
        Cluster cluster = shop.Cluster;
        int broken = shop.Customers.Unknown.Length; // while the program started

        // Nobody needs the witness while the two have each other.
        await CutAsync(true, (cluster.Witness, cluster.Primary), (cluster.Witness, cluster.Backup));
        await shop.GoesOnAsync();

        // Nobody has anybody: no answer leaves, and nobody takes over.
        await CutAsync(true, (cluster.Primary, cluster.Backup));
        await HasSaidAsync(cluster, cluster.Primary, "Waiting for the witness");
        int answered = shop.Customers.Answered;
        await HasSaidAsync(cluster, cluster.Backup, "cannot be taken over: No response from the witness");
        Assert.Equal(answered, shop.Customers.Answered);

        // The primary finds the witness first, and goes on alone; the backup is told that it is out of date.
        await CutAsync(false, (cluster.Witness, cluster.Primary));
        await shop.GoesOnAsync();
        await CutAsync(false, (cluster.Witness, cluster.Backup));
        await HasSaidAsync(cluster, cluster.Backup, "has continued alone");
        await CutAsync(false, (cluster.Primary, cluster.Backup));
        await cluster.PairedAsync();
        Assert.Equal(broken, shop.Customers.Unknown.Length);

        // The primary is cut off from both, and still has its program, its door and the address.
        WorldMachine old = cluster.Primary;
        await CutAsync(true, (old, cluster.Backup), (old, cluster.Witness));
        cluster.ChangePlaces();
        await cluster.UntilAsync(() => Cluster.RoleOf(cluster.Primary) == PairingRole.Alone, "the backup has won");
        await shop.GoesOnAsync();
        Assert.False(cluster.ServingOf(old).IsCompleted);

        // It hears of that, ends its program, and may not start it again.
        await CutAsync(false, (old, cluster.Primary), (old, cluster.Witness));
        await cluster.ServingOf(old).WaitAsync(Doored.Patience);
        Assert.NotEqual(0, await old.ArtemisAsync("restart"));
        await HasSaidAsync(cluster, old, "out of date");
        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }

    private static Task CutAsync(bool isCut, params (WorldMachine One, WorldMachine Other)[] pairs) => Task.WhenAll(
        pairs.Select(pair => pair.One.ReachAsync(pair.Other, !isCut))
            .Concat(pairs.Select(pair => pair.Other.ReachAsync(pair.One, !isCut))));

    private static Task HasSaidAsync(Cluster cluster, WorldMachine machine, string words) => cluster.UntilAsync(
        () => machine.Said.Contains(words, StringComparison.Ordinal), $"{machine.Name} says '{words}'");
}
