using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>Cluster nodes and a checkpoint of release 53056bd, at their original paths.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz etcd")]
public sealed class StoredMachineTests
{
    [Fact]
    public async Task A_deputy_finishes_the_stored_commit_and_the_node_returns()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("etcd", StoredSlotsTests.Release);
        machine.Run(StoredSlotsTests.Etcd);

        foreach ((string node, int port, string file, string value) in
            new[] { ("osaka", 26491, "bob", "80"), ("tokyo", 26481, "alice", "70") })
        {
            // Not with File, whose lock would conflict with that of the file Server.
            async Task<bool> IsCommittedAsync() => await Record.ExceptionAsync(
                () => Archive.RunAsync("grep", "-qx", value, machine.PathOf($"{node}/files/{file}"))) is null;
            Assert.False(await IsCommittedAsync());
            ServiceProcess process = machine.Start(
                "ccr-node", "--config", "node.json", "--node", node, "--data", node, $"--listen=127.0.0.1:{port}",
                "--cluster", $"{StoredSlotsTests.EtcdUrl}/released");
            await Until.TrueAsync(IsCommittedAsync, () => machine.OutputOf(process), Wait.Limit * 4);
        }
    }

    [Fact]
    public async Task The_checkpoint_in_doubt_commits_and_its_program_continues()
    {
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("checkpoint", StoredSlotsTests.Release);
        GroupFolder group = new(machine.PathOf("groups"), "pipeline");
        string[] Numbers() => File.ReadAllText(machine.PathOf("numbers")).Split('\n')[..^1];
        int stored = Numbers().Length;
        await machine.WaitForOutputAsync(machine.Start("ccr-node", "--config", "node.json"), "is up");
        try
        {
            ServiceProcess restart = machine.Start("ccrctl", "artemis", "restart", "pipeline", "--dir", "groups");
            await Until.TrueAsync(
                () => Task.FromResult(Numbers().Length > stored + 10), () => machine.OutputOf(restart), Wait.Limit * 4);

            Assert.All(Numbers(), (line, index) => Assert.Equal($"{index + 1}", line));
            Assert.Contains(
                GroupReport.Read(group).Checkpoints, one => one is { Number: 4, Status: CheckpointStatus.Committed });
        }
        finally
        {
            using Process? program = group.Member is { } id ? Process.GetProcessById(id) : null;
            program?.Kill();
        }
    }
}
