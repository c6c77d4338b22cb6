using System.Text.Json.Nodes;
using Ccr.Artemis;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// A checkpoint of release 44657c39. The program has inherited a pipe as its standard input. It has the FIFO "idle",
/// which has had no writer, and a pipe with a spent one-shot epoll entry. It has used 10 s of CPU time, and its timer
/// expires at 100 s. When the file "go" exists, it prints what it sees in two steps, and exits:
/// <list type="bullet">
/// <item>its CPU time and the timer's rest, before and after 200 ms of work;</item>
/// <item>the events of the FIFO, before and after a writer has opened and closed it;</item>
/// <item>the events of the epoll entry once its pipe has no writer, before and after it is armed again.</item>
/// </list>
/// It also sets the timer to 20 ms, and reports whether that has fired.
/// </summary>
[Trait("Category", "Long")]
[Needs("checkpoints ip xz")]
public sealed class StoredJacketTests
{
    private const string Group = "worker", SilentThenHangUp = "[0,16]";
    private const int UsedMs = 10_000, DeadlineMs = 100_000;

    /// <summary>The timer is restored a moment before or after the clock, and the program reads them in turn.</summary>
    private const int ToleranceMs = 1_000;

    [Fact]
    public async Task Cpu_time_goes_on_nothing_hangs_up_and_the_lost_input_is_named()
    {
        OriginalProcessor.RequireAvx();
        using OriginalMachine machine = await OriginalMachine.UnpackAsync("checkpoint", ServerArchive.Seventh);
        GroupFolder group = new(machine.PathOf("groups"), Group);
        ServiceProcess refused = machine.Run(
            [ThisBuild.Dotnet, "/var/tmp/programs/ccrctl.dll", "artemis", "restart", Group, "--dir", "groups"]);
        await machine.AssertExitsAsync(1, refused);
        Assert.Contains("may have carried data", machine.OutputOf(refused), StringComparison.Ordinal);

        // The PID namespace ends the program with the test. No new pipe may stand in for the stored input.
        ServiceProcess restart = machine.Run(
        [
            "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", "\"$@\" </dev/null; exit $?", "sh",
            ThisBuild.Dotnet, "/var/tmp/programs/ccrctl.dll", "artemis", "restart", Group, "--dir", "groups",
            "--every", "200ms", "--accept-loss",
        ]);

        // A further checkpoint needs the stored jacket's listing of mappings.
        await WaitAsync(() => GroupReport.Read(group).Checkpoints
            .Any(one => one is { Number: > 1, Status: CheckpointStatus.Committed }));
        await File.WriteAllTextAsync(machine.PathOf("go"), "");
        await machine.AssertExitsAsync(0, restart);

        string[] lines = machine.OutputOf(restart).Split('\n');
        Assert.Contains(lines, line => line.Contains("standard input may have carried", StringComparison.Ordinal));
        Assert.DoesNotContain(lines, line => line.Contains("FIFO", StringComparison.Ordinal));
        JsonNode seen = JsonNode.Parse(Assert.Single(lines, line => line.StartsWith('{')))!;
        Assert.Equal(SilentThenHangUp, seen["fifo"]!.ToJsonString());
        Assert.Equal(SilentThenHangUp, seen["epoll"]!.ToJsonString());
        int Number(string name, int step) => (int)seen[name]![step]!;
        Assert.InRange(Number("cpuMs", 0), UsedMs, 2 * UsedMs);
        Assert.InRange(Number("cpuMs", 0) + Number("timerMs", 0), DeadlineMs - ToleranceMs, DeadlineMs + ToleranceMs);
        Assert.InRange(Number("timerMs", 0) - Number("timerMs", 1), 100, ToleranceMs);
        Assert.Equal(1, (int)seen["fired"]!);

        async Task WaitAsync(Func<bool> condition)
        {
            await Until.TrueAsync(
                () => Task.FromResult(restart.HasExited || condition()), () => machine.OutputOf(restart),
                Wait.Limit * 4);
            Assert.False(restart.HasExited, machine.OutputOf(restart));
        }
    }
}
