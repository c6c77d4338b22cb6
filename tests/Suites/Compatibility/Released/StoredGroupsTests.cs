using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Demo;
using Microsoft.Data.Sqlite;

namespace Ccr.Released.Tests;

/// <summary>Groups of release 84610335. Their executables are only in their checkpoints.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredGroupsTests
{
    private static readonly Dictionary<string, int> Ports = new()
    {
        ["tokyo"] = 26531,
        ["osaka"] = 26541,
        ["kyoto"] = 26551,
    };

    /// <summary>The program opens its file for each number. The file has numbers from after the checkpoint.</summary>
    [Theory]
    [InlineData("go")]
    [InlineData("static")]
    public async Task A_program_that_makes_its_own_system_calls_continues(string group)
    {
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("programs", StoredServer.Release);
        string[] Numbers() => File.ReadAllText(machine.PathOf($"{group}/numbers")).Split('\n')[..^1];
        string[] UndoRecords() => Directory.GetFiles(machine.PathOf($"groups/groups/{group}/before"), "*-length-*");
        (int stored, string[] records) = (Numbers().Length, UndoRecords());

        ServiceProcess restart = Start(machine, "artemis", "restart", group, "--dir", "groups", "--every", "200ms");

        await WaitAsync(machine, restart, () => Numbers().Length > stored + 10);
        Assert.All(Numbers(), (line, index) => Assert.Equal($"{index + 1}", line));
        await WaitAsync(machine, restart, () => Newest(new GroupFolder(machine.PathOf("groups"), group)) > 2);

        // A new undo record shows that the program's system calls are trapped again.
        await WaitAsync(machine, restart, () => UndoRecords().Except(records).Any());
    }

    /// <summary>
    /// The program answers each byte with its number. The door has released 20 responses, whose checkpoints are only
    /// in the commit logs. The entry for response 21 is torn on both nodes.
    /// </summary>
    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    public async Task Either_node_resumes_from_the_last_whole_entry_of_its_commit_log(string node)
    {
        const string Ask = "exec 3<>/dev/tcp/127.0.0.1/26560 && printf x >&3 && read -r n <&3 && echo \"got $n.\"";
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("direct", StoredServer.Release);
        GroupFolder group = new(machine.PathOf($"{node}-groups"), "counter");
        Assert.Equal(21, Newest(group));
        Assert.Equal(node == "tokyo" ? PairingRole.Primary : PairingRole.Backup, GroupReport.Read(group).Role);

        ServiceProcess restart = await RestartAsync(machine, node, "counter");
        await WaitAsync(machine, restart, () => Newest(group) > 21);

        ServiceProcess client = machine.Run(["bash", "-c", Ask]);
        await machine.AssertExitsAsync(0, client);
        Assert.Contains("got 21.", machine.OutputOf(client), StringComparison.Ordinal);
        Assert.Equal(PairingRole.Alone, GroupReport.Read(group).Role);
    }

    /// <summary>
    /// The group has failed over to osaka, and tokyo is its backup. The backup's machine has none of the program's
    /// writes. The program takes a step for each byte in the file "steps", and reports what it sees.
    /// </summary>
    [Theory]
    [InlineData("osaka")]
    [InlineData("tokyo")]
    public async Task Files_return_with_their_identity_and_metadata(string node)
    {
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("files", StoredServer.Release);
        GroupFolder group = new(machine.PathOf($"{node}-groups"), "ledger");
        string Read(string name) => File.Exists(machine.PathOf(name)) ? File.ReadAllText(machine.PathOf(name)) : "";
        Directory.Delete(machine.PathOf("books"), recursive: true);
        if (node == "tokyo")
        {
            File.Delete(machine.PathOf("cache/ignored"));
            File.Delete(machine.PathOf("outside/written"));
            await File.WriteAllTextAsync(machine.PathOf("outside/removed"), "old\n");
            await Archive.RunAsync("chmod", "644", machine.PathOf("outside/mode"));
        }

        ServiceProcess restart = await RestartAsync(machine, node, "ledger");
        await WaitAsync(machine, restart, () => Newest(group) > 11);
        await File.AppendAllTextAsync(machine.PathOf("steps"), "x");
        await WaitAsync(machine, restart, () => Read("books/report").StartsWith("step=3", StringComparison.Ordinal));

        Assert.Equal("step=3 sqlite=0 identity=same link=same city=tokyo acl=same owner=0:0\n", Read("books/report"));
        Assert.Equal(("kept\n", "written\n"), (Read("books/link"), Read("outside/written")));
        Assert.Equal(DateTime.UnixEpoch.AddSeconds(1e9), File.GetLastWriteTimeUtc(machine.PathOf("books/note")));
        Assert.False(File.Exists(machine.PathOf("outside/removed")));
        Assert.Equal(node == "osaka", File.Exists(machine.PathOf("cache/ignored")));
        await Archive.RunAsync("sh", "-c", "test $(stat -c %a \"$0\") = 600", machine.PathOf("outside/mode"));

        // The restart has read the settings, and has written them again with its interval.
        JsonNode settings = JsonNode.Parse(Read($"{node}-groups/groups/ledger/group.json"))!;
        Assert.Equal(200, (int)settings["EveryMs"]!);
        Assert.EndsWith("/files/cache", $"{settings["Ignored"]![0]}", StringComparison.Ordinal);

        await using SqliteConnection ledger = new($"Data Source={machine.PathOf("books/ledger.db")};Pooling=false");
        await ledger.OpenAsync();
        await using SqliteCommand steps = new("SELECT group_concat(n) FROM steps", ledger);
        Assert.Equal("1,2,3", await steps.ExecuteScalarAsync());
    }

    private static long Newest(GroupFolder group) => GroupReport.Read(group).Checkpoints
        .LastOrDefault(checkpoint => checkpoint.Status == CheckpointStatus.Committed)?.Number ?? 0;

    private static async Task WaitAsync(OriginalMachine machine, ServiceProcess process, Func<bool> condition)
    {
        await Until.TrueAsync(
            () => Task.FromResult(process.HasExited || condition()), () => machine.OutputOf(process), Wait.Limit * 4);
        Assert.False(process.HasExited, machine.OutputOf(process));
    }

    /// <summary>Starts ccrctl in a PID namespace, so that the program and its door end with it.</summary>
    private static ServiceProcess Start(OriginalMachine machine, params string[] arguments) => machine.Run(
    [
        "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", "\"$@\"; exit $?", "sh",
        ThisBuild.Dotnet, "/var/tmp/programs/ccrctl.dll", .. arguments,
    ]);

    /// <summary>Starts the node and the witness, and resumes the group. The other node stays down.</summary>
    private static async Task<ServiceProcess> RestartAsync(OriginalMachine machine, string node, string group)
    {
        ServiceProcess StartNode(string name, string peer) => machine.Start(
            "ccr-node", "--config", "node.json", "--node", name, "--data", name, $"--listen=127.0.0.1:{Ports[name]}",
            $"--peer={peer}=127.0.0.1:{Ports[peer]}");
        foreach (ServiceProcess process in new[] { StartNode("kyoto", node), StartNode(node, "kyoto") })
        {
            await machine.WaitForOutputAsync(process, "is up");
        }

        machine.Start("ccrctl", "--data", "kyoto", "artemis", "witness", "--listen", "127.0.0.1:26553");
        await machine.LocateAsync(node, "kyoto.witness");
        return Start(
            machine, "--data", node, "artemis", "restart", group, "--dir", $"{node}-groups", "--every", "200ms",
            "--alone-after", "1s");
    }
}
