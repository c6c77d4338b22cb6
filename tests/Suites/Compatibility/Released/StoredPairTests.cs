using Ccr.Artemis;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// A primary and its backup of release 3ea278a1. The program takes a step for each byte in the file "steps". A step
/// marks a byte of a large file, and creates a file in a watched directory that was moved. A second mark would show.
/// Checkpoint 10 has step 8, and step 9 was only in the write log. The backup's disk went back to checkpoint 8.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredPairTests
{
    private const string Release = "3ea278a1", Group = "store";
    private const string Loss = "only checkpoint 8, but the primary had released checkpoint 10";
    private const int StepBytes = 1 << 16;

    /// <summary>tar gives the file another inode and birth time. Its undo records have both in their names.</summary>
    private const string AdoptCatalog = """
        cd "$0" && identity=$(LC_ALL=C stat -c %i-%.9W catalog | tr -d .) && cd tokyo-groups/groups/store/before
        for name in *-content-*-1100000; do mv "$name" "${name%%-*}-content-$identity-1100000"; done
        """;

    private static readonly Dictionary<string, int> Ports = new()
    {
        ["tokyo"] = 26631,
        ["osaka"] = 26641,
        ["kyoto"] = 26651,
    };

    [Theory]
    [InlineData("tokyo", 10)]
    [InlineData("osaka", 8)]
    public async Task Either_node_resumes_with_the_large_file_and_the_watch(string node, long newest)
    {
        OriginalProcessor.RequireAvx512();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("pair", Release);
        GroupFolder group = new(machine.PathOf($"{node}-groups"), Group);
        string Read(string name) => File.Exists(machine.PathOf(name)) ? File.ReadAllText(machine.PathOf(name)) : "";
        Assert.Equal(newest, Newest(group));
        await Archive.RunAsync("sh", "-ec", AdoptCatalog, machine.PathOf(""));

        ServiceProcess restart = await RestartAsync(machine, node);

        await WaitAsync(() => Newest(group) > newest);
        await File.AppendAllTextAsync(machine.PathOf("steps"), "x");
        await WaitAsync(() => Read("data/report").StartsWith("step=10", StringComparison.Ordinal));

        Assert.Equal("step=10 event=10\n", Read("data/report"));
        Assert.Equal(
            Enumerable.Range(1, 10).Select(step => (step * StepBytes, 'x')),
            Read("data/large").Index().Where(one => one.Item != '.'));
        Assert.Equal("1".PadRight(1_100_000, '0'), Read("catalog")); // step 9 adds 1 to its first digit
        Assert.Equal(node == "osaka", machine.OutputOf(restart).Contains(Loss, StringComparison.Ordinal));
        await WaitAsync(
            () => Read($"{node}-groups/groups/{Group}/status.json").Contains("fresh start", StringComparison.Ordinal));

        Task WaitAsync(Func<bool> condition) => UntilAsync(machine, restart, condition);
    }

    /// <summary>
    /// The pair of release 824f871f has a write log of version 3. Checkpoint 6 has step 4, and step 5 was only in that
    /// log. The program reports whether a mapping still has its MADV_RANDOM.
    /// </summary>
    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    public async Task New_checkpoints_have_the_writes_that_the_stored_jacket_logs(string node)
    {
        OriginalProcessor.RequireAvx512();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("pair", ServerArchive.Sixth);
        GroupFolder group = new(machine.PathOf($"{node}-groups"), Group);
        string Read(string name) => File.ReadAllText(machine.PathOf(name));
        Assert.Equal(6, Newest(group));

        ServiceProcess restart = await RestartAsync(machine, node);

        // The server tracks a file from its first change on, so the later steps are read through the log.
        for (int step = 6; step <= 8; step++)
        {
            await StepAsync(step);
        }

        restart.Kill();
        await Archive.RunAsync("flock", Path.Combine(group.Root, "lock"), "true"); // waits for the server's end
        File.Delete(machine.PathOf("data/large"));
        restart = Resume(machine, node);
        await StepAsync(9);

        async Task StepAsync(int step)
        {
            await CheckpointAsync();
            await File.AppendAllTextAsync(machine.PathOf("steps"), "x");
            await UntilAsync(machine, restart, () => Read("data/report") == $"step={step} advice=1\n");
            Assert.Equal(
                Enumerable.Range(1, step).Select(one => (one * StepBytes, 'x')),
                Read("data/large").Index().Where(one => one.Item != '.'));
            await CheckpointAsync();
        }

        // The first of two checkpoints may have begun before the call.
        async Task CheckpointAsync()
        {
            long before = Newest(group);
            await UntilAsync(machine, restart, () => Newest(group) > before + 1);
        }
    }

    private static async Task UntilAsync(OriginalMachine machine, ServiceProcess restart, Func<bool> condition)
    {
        await Until.TrueAsync(
            () => Task.FromResult(restart.HasExited || condition()), () => machine.OutputOf(restart), Wait.Limit * 4);
        Assert.False(restart.HasExited, machine.OutputOf(restart));
    }

    private static long Newest(GroupFolder group) => GroupReport.Read(group).Checkpoints
        .LastOrDefault(checkpoint => checkpoint.Status == CheckpointStatus.Committed)?.Number ?? 0;

    /// <summary>Starts the node and the witness, and resumes the group.</summary>
    private static async Task<ServiceProcess> RestartAsync(OriginalMachine machine, string node)
    {
        ServiceProcess StartNode(string name, string peer) => machine.Start(
            "ccr-node", "--config", "node.json", "--node", name, "--data", name, $"--listen=127.0.0.1:{Ports[name]}",
            $"--peer={peer}=127.0.0.1:{Ports[peer]}");
        foreach (ServiceProcess process in new[] { StartNode("kyoto", node), StartNode(node, "kyoto") })
        {
            await machine.WaitForOutputAsync(process, "is up");
        }

        machine.Start("ccrctl", "--data", "kyoto", "artemis", "witness", "--listen", "127.0.0.1:26653");
        await machine.LocateAsync(node, "kyoto.witness");
        return Resume(machine, node);
    }

    /// <summary>The group resumes in a PID namespace, and ends with it.</summary>
    private static ServiceProcess Resume(OriginalMachine machine, string node) => machine.Run(
    [
        "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", "\"$@\"; exit $?", "sh",
        ThisBuild.Dotnet, "/var/tmp/programs/ccrctl.dll", "--data", node, "artemis", "restart", Group,
        "--dir", $"{node}-groups", "--every", "200ms", "--alone-after", "1s",
    ]);
}
