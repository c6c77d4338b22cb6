using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A machine loses all that it has not flushed, on real file systems.</summary>
[Needs(DiskImage.Needs)]
[Trait("Category", "Long")]
public sealed class PowerFailureTests
{
    /// <summary>It responds with all words so far, and takes them along through exec.</summary>
    private const string Server = """
        import os, socket, sys
        words = sys.argv[1:]
        listener = socket.create_server(("127.0.0.1", 80)); print("listens", flush=True)
        while True:
            with listener.accept()[0] as client:
                words.append(client.recv(99).decode().strip()); client.send(" ".join(words).encode())
            if words[-1] == "exec": os.execv(sys.executable, [sys.executable, "server.py", *words])
        """;

    public static TheoryData<string> Kinds => ["ext4", "xfs", "btrfs"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task No_response_is_lost_right_after_the_start_a_restart_or_an_exec(string kind)
    {
        await using Doored group = new();
        using DiskImage disk = new(kind, group.Work.Folder);
        group.Work.Write("server.py", Server);
        disk.Flush();
        await UpAsync("listens");
        Assert.Equal("a", await group.AskAsync("a"));

        await LosePowerAsync();
        await AwaitAsync("listens", async () => Assert.Equal("a exec", await group.AskAsync("exec")));
        Assert.Equal("a exec b", await group.AskAsync("b"));
        await LosePowerAsync();

        Assert.Equal("a exec b c", await group.AskAsync("c"));
        await KillAsync();

        Task UpAsync(string line) => AwaitAsync(line, () =>
        {
            group.Up("--door", $"127.0.0.1:{group.Port}=80", "--", "/usr/bin/python3", "server.py");
            return Task.CompletedTask;
        });

        async Task AwaitAsync(string line, Func<Task> step)
        {
            int before = group.Said.Split(line).Length;
            await step();
            await group.UntilAsync(() => group.Said.Split(line).Length > before, line);
        }

        async Task KillAsync()
        {
            int?[] all = [group.Group.Server, group.Group.Door, group.Group.Init];
            all.OfType<int>().ToList().ForEach(pid => Signals.Send(pid, Signals.Kill));
            await group.KillAsync();
            await Until.TrueAsync(() => group.Group.Door is null, "the door is gone");
        }

        async Task LosePowerAsync()
        {
            await KillAsync();
            disk.LosePower();
            await UpAsync("resumed from");
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task No_response_is_lost_right_after_a_failover(string kind)
    {
        using Shopping shop = await Shopping.OpenAsync(probeSeconds: 1, image: ("osaka", kind));
        Cluster cluster = shop.Cluster;
        shop.Disk!.Flush(); // the node and its keys are not new
        await MachineLoss.OfPrimaryAsync(cluster, shop.Customers);
        await shop.GoesOnAsync();

        await cluster.Primary.UnplugAsync();
        await cluster.Primary.PowerOffAsync();
        shop.Disk.LosePower();
        await cluster.Primary.PowerOnAsync();
        await cluster.StartNodeAsync(cluster.Primary);
        cluster.Restart();

        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }
}
