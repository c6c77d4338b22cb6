using System.Globalization;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests;

/// <summary>Which thread gets the signal for a checkpoint.</summary>
public sealed class JacketSignalTests
{
    [Fact]
    public async Task No_other_thread_can_take_the_signal_that_has_woken_the_main_thread()
    {
        const int Signal = JacketProtocol.JacketSignal;
        using TestProcess program =
            new TestCommand("bash", "-c", $"trap : {Signal}; echo ready; read -r") { Pipes = Pipes.All }.Start();
        await program.ExpectLineAsync("ready");
        program.Signal("STOP"); // so that the signal stays pending
        await Until.TrueAsync(() => ProcessStatus.OfLiving(program.Id)!.IsStopped, "the program is stopped");

        Assert.True(JacketSignal.Send(program.Id));

        ProcessStatus status = ProcessStatus.OfLiving(program.Id)!;
        Assert.Equal((1UL << (Signal - 1), 0UL), (Pending("SigPnd"), Pending("ShdPnd")));

        ulong Pending(string line) => ulong.Parse(status[line], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }
}
