using System.Globalization;
using System.Security.Cryptography;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>The work of a switchover does not grow with the files that have not changed.</summary>
[Trait("Category", "Long")]
public sealed class WarmSwitchoverTests
{
    private const int FileBytes = 96 << 20;

    [Fact]
    public async Task An_unchanged_file_is_neither_read_nor_written_until_clients_are_served_again()
    {
        using Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1ED);
        using Cluster cluster = await Cluster.MakeAsync(work.Folder, TimeSpan.FromSeconds(30));
        cluster.BackupOptions = ["--on-take-over", "cat /proc/$PPID/io >../io-before; echo $PPID >../serving"];
        await InWorkAsync(cluster.Primary, $"head -c {FileBytes} /dev/urandom >archive");
        byte[] content = HashAt(cluster.Primary);
        await cluster.StartAsync("--files", ".", "--", "/usr/bin/python3", Customers.InShop("app.py"), "8080");
        using Customers customers = new(cluster.World.Entry, cluster.Address, Cluster.Port, 1);

        // The first backup has no such file. The second one has it, and gets the new primary's segments.
        for (int turn = 0; turn < 2; turn++)
        {
            if (turn > 0)
            {
                await cluster.KeepBackupAsync();
            }

            await cluster.PairedAsync();
            Assert.True(await cluster.Primary.ArtemisAsync("status", "--wait", "90s") == 0, cluster.Said);
            Assert.True(await cluster.Primary.ArtemisAsync("switchover") == 0, cluster.Said);
            await cluster.ServingOf(cluster.Primary).WaitAsync(Doored.Patience);
            cluster.ChangePlaces();
            await OrderAsync();
            await InWorkAsync(cluster.Primary, "cat /proc/$(cat ../serving)/io >../io-after");
            Assert.InRange(Moved("io-after") - Moved("io-before"), 0, FileBytes);
            Assert.Equal(content, HashAt(cluster.Primary));
        }

        // The checkpoints since then have the file, although none has read it.
        await cluster.Primary.SignalAsync("KILL", $"groups/{WorldMachine.GroupName}/member");
        await cluster.ServingOf(cluster.Primary).WaitAsync(Doored.Patience);
        await InWorkAsync(cluster.Primary, "rm archive");
        cluster.Restart();
        await OrderAsync();
        Assert.Equal(content, HashAt(cluster.Primary));
        Assert.Empty(await customers.SettleAsync(TestContext.Current.CancellationToken));

        Task OrderAsync()
        {
            int goal = customers.Answered + 2;
            return cluster.UntilAsync(() => customers.Answered >= goal, "more is ordered");
        }

        long Moved(string file) => File.ReadLines(Path.Combine(cluster.Primary.Disk, file)).Take(2) // rchar and wchar
            .Sum(line => long.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
    }

    private static Task InWorkAsync(WorldMachine machine, string command) =>
        machine.RunAsync($"cd {Shell.Line(machine.Mounted + "/work")} && {command}");

    private static byte[] HashAt(WorldMachine machine) =>
        SHA256.HashData(File.ReadAllBytes(Path.Combine(machine.Disk, "work", "archive")));
}
