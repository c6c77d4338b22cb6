using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// Under release 2f236be the group idle failed over from tokyo to osaka. tokyo's files still say that it is the
/// primary. Only the decision stored at the witness kyoto keeps the program from running twice.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class WitnessTests
{
    [Fact]
    public async Task The_old_primary_is_rejected_and_the_new_one_restarts()
    {
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("witness");
        GroupFolder loser = new(machine.PathOf("tokyo-groups"), "idle");
        GroupFolder winner = new(machine.PathOf("osaka-groups"), "idle");
        await machine.StartNodeAsync("kyoto");
        await machine.StartNodeAsync("osaka");
        await machine.StartNodeAsync("tokyo");
        machine.Start("ccrctl", "--data", "kyoto", "artemis", "witness", "--listen", "127.0.0.1:26453");
        await machine.LocateAsync("tokyo", "kyoto.witness");
        try
        {
            ServiceProcess rejected = Restart(machine, "tokyo");
            await machine.AssertExitsAsync(1, rejected);
            Assert.Contains("out of date", machine.OutputOf(rejected), StringComparison.Ordinal);

            await AssertRestartsAsync(machine, winner);
        }
        finally
        {
            foreach (int id in new[] { loser.Member, winner.Member }.OfType<int>())
            {
                using Process program = Process.GetProcessById(id);
                program.Kill();
            }
        }
    }

    private static async Task AssertRestartsAsync(OriginalMachine machine, GroupFolder group)
    {
        Assert.Equal(0, (await machine.AskAsync(
            "osaka", "artemis", "verify", "idle", "--dir", machine.PathOf("osaka-groups"))).Code);
        long stored = Newest(group);
        ServiceProcess restart = Restart(machine, "osaka");
        await Until.TrueAsync(
            () => restart.HasExited || machine.OutputOf(restart).Contains("restartedFrom", StringComparison.Ordinal),
            "the restart ends", limitMs: 120_000);
        if (restart.HasExited)
        {
            // The checkpoint maps Debian 12's libc and sleep. With other files or an older processor, this is correct.
            await machine.AssertExitsAsync(1, restart);
            Assert.Matches(
                "was changed since the checkpoint|CPU with .*this one lacks", machine.OutputOf(restart));
            throw new MissingPrerequisiteException(
                "the libraries and the CPU of the checkpoint", machine.OutputOf(restart));
        }

        await machine.AssertExitsAsync(
            0, machine.Start("ccrctl", "artemis", "checkpoint", "idle", "--dir", "osaka-groups"));
        Assert.InRange(Newest(group), stored + 1, long.MaxValue);
        Assert.NotNull(group.Member);
    }

    private static long Newest(GroupFolder group) => GroupReport.Read(group).Checkpoints
        .Last(checkpoint => checkpoint.Status == CheckpointStatus.Committed).Number;

    private static ServiceProcess Restart(OriginalMachine machine, string node) =>
        machine.Start("ccrctl", "--data", node, "artemis", "restart", "idle", "--dir", $"{node}-groups", "--json");
}
