using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A small shop on three machines, or in two parts on four, with its customers.</summary>
internal sealed class Shopping : IDisposable
{
    private const int CustomerCount = 2;

    private readonly DirectoryInfo _folder;

    private Shopping(DirectoryInfo folder, Cluster cluster) => (_folder, Cluster) = (folder, cluster);

    internal Cluster Cluster { get; }

    internal Customers Customers { get; private set; } = null!;

    /// <summary>The disk of the machine that was named at the start.</summary>
    internal DiskImage? Disk { get; private init; }

    /// <summary>Waits until it answers, and its backup could take over.</summary>
    /// <param name="probeSeconds">For customers who find out by themselves that a machine was started anew.</param>
    /// <param name="hasPart">Its orders are kept on another node.</param>
    /// <param name="isSix">Its customers call an IPv6 address.</param>
    /// <param name="prepare">Runs before the nodes start.</param>
    /// <param name="image">A machine that gets a real file system of this kind.</param>
    /// <param name="aloneAfter">Replaces the primary's --alone-after.</param>
    /// <param name="every">The --every of a shop without a part.</param>
    internal static async Task<Shopping> OpenAsync(
        int probeSeconds = 0, bool hasPart = false, bool isSix = false, Func<Cluster, Task>? prepare = null,
        (string Machine, string Kind)? image = null, string? aloneAfter = null, string? every = null)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("ccr-w");
        NamedFiles.SetRights(folder.FullName, 0x1ED);
        DiskImage? disk = image is var (machine, kind) ? new(kind, Path.Combine(folder.FullName, machine)) : null;
        Shopping shopping =
            new(folder, await Cluster.MakeAsync(folder.FullName, TimeSpan.FromSeconds(2), hasPart)) { Disk = disk };
        try
        {
            shopping.Cluster.AloneAfter = aloneAfter;
            await (prepare?.Invoke(shopping.Cluster) ?? Task.CompletedTask);
            await (isSix ? UseSixAsync(shopping.Cluster) : Task.CompletedTask);
            string[] options = every is null ? [] : ["--every", every];
            await (hasPart
                ? StartInPartsAsync(shopping.Cluster)
                : shopping.Cluster.StartAsync(
                    [.. options, "--", "/usr/bin/python3", Customers.InShop("app.py"), "8080"]));
            shopping.Customers = new Customers(
                shopping.Cluster.World.Entry, shopping.Cluster.Address, Cluster.Port, CustomerCount, probeSeconds);
            await shopping.GoesOnAsync();
            await shopping.Cluster.PairedAsync();
            return shopping;
        }
        catch
        {
            shopping.Dispose();
            throw;
        }
    }

    /// <summary>More is answered than can have been on its way.</summary>
    internal Task GoesOnAsync()
    {
        int answered = Customers.Answered;
        return Cluster.UntilAsync(() => Customers.Answered > answered + (3 * CustomerCount), "the shop goes on");
    }

    /// <summary>No answer was undone, and no order taken twice; a customer who is left waiting fails it too.</summary>
    internal async Task SettleAsync()
    {
        List<string> findings = await Customers.SettleAsync(CancellationToken.None).WaitAsync(Doored.Patience);
        Assert.True(findings.Count == 0, string.Join('\n', findings) + "\n" + Cluster.Said);
    }

    public void Dispose()
    {
        Customers?.Dispose();
        Disk?.Dispose(); // first, because a frozen one would keep its processes alive
        Cluster.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>A network that is kept for examples (RFC 3849), beside the one in which the nodes talk.</summary>
    private static Task UseSixAsync(Cluster cluster)
    {
        cluster.Address = "2001:db8::100";
        return Task.WhenAll(
            cluster.World.RunAsync("ip address add 2001:db8::1/64 dev switch nodad"),
            cluster.Primary.RunAsync("ip address add 2001:db8::11/64 dev eth0 nodad"),
            cluster.Backup.RunAsync("ip address add 2001:db8::12/64 dev eth0 nodad"));
    }

    private static async Task StartInPartsAsync(Cluster cluster)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "programs", "far_shop.py");
        string[] shop = ["--", "/usr/bin/python3", "-B", program];
        await cluster.StartAsync(["--listen", $"{cluster.Primary.Address}:7404", .. shop, "home"]);
        await cluster.Primary.AwaitAsync($"groups/{WorldMachine.GroupName}/member", "there");
        cluster.Join(["--files", "stock", .. shop, "part"]);
    }
}
