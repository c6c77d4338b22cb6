using System.Diagnostics;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A checkpoint outlives the version of Ccr that took it.</summary>
public sealed class UpgradeTests
{
    /// <summary>Its program, library and files are told by full paths.</summary>
    private const string Place = "/var/tmp/ccr-released";

    /// <summary>
    /// What the first released version stored, its jacket beside it: the program counts on where it stopped. Where the
    /// C library has been updated since, or the processor lacks AVX-512, it is refused in words. Once it has run here,
    /// it needs the old version no more.
    /// </summary>
    [Fact]
    public async Task A_checkpoint_of_the_first_release_goes_on()
    {
        await UnpackAsync();
        GroupFolder folder = new(Path.Combine(Place, "a"), "count");
        try
        {
            try
            {
                await GoOnAsync(folder);
            }
            catch (CheckpointFailedException refused)
            {
                Assert.Matches("was changed since the checkpoint|processor with .*this one lacks", refused.Message);
                return;
            }

            Directory.Delete(Path.Combine(Place, "ctl"), recursive: true);
            await GoOnAsync(folder);
        }
        finally
        {
            foreach (string left in new[] { "a", "ctl" }.Select(name => Path.Combine(Place, name)))
            {
                if (Directory.Exists(left))
                {
                    Directory.Delete(left, recursive: true);
                }
            }
        }
    }

    /// <summary>The library that a program was started with is gone, and another one is installed.</summary>
    [Theory]
    [InlineData("dir")]
    [InlineData("my data: 1")]
    public async Task A_program_goes_on_when_its_jacket_was_replaced(string directory)
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        DirectoryInfo installed = Directory.CreateTempSubdirectory("ccr-i");
        File.Copy(
            Path.Combine(AppContext.BaseDirectory, "programs", "older", "libjacket.so"),
            Path.Combine(installed.FullName, "libjacket.so"));
        await using Jacketed program = await Jacketed.ServeAsync(stepping.Work.Folder, installed.FullName, directory);
        program.Launch("-- " + Stepping.Command);
        await program.ArrivedAsync();
        installed.Delete(recursive: true);
        for (int life = 0; life < 2; life++)
        {
            await program.TakeAsync();
            await program.KillAsync();
            await program.RestartAsync();
        }

        stepping.Hurry();
        Assert.Equal(0, await program.EndAsync());
        stepping.IsAsUninterrupted();
    }

    private static async Task GoOnAsync(GroupFolder folder)
    {
        Process? program = null;
        int before = Counted();
        GroupHost host = await GroupHost.StartAsync(folder, new GroupSettings(), static _ => { });
        await using (host)
        {
            await host.Server.RestartAsync(new RestartRequest
            {
                Launch = async launch =>
                {
                    program = JacketFiles.Restart(folder, launch);
                    await program.WaitForExitAsync();
                    return program.ExitCode;
                },
            });
            await Eventually.HoldsAsync(() => Counted() > before, "the program counts on");
            CcrOutcome outcome = await host.Server.CheckpointAsync();
            Assert.True(outcome.IsCommitted, outcome.ToString());
            _ = Signals.Send(folder.Member!.Value, Signals.Kill);
            await program!.WaitForExitAsync();
            program.Dispose();
        }

        await Eventually.HoldsAsync(() => folder.Member is null, "the killed program is gone");
    }

    /// <summary>The last number, if each follows the one before.</summary>
    private static int Counted()
    {
        string[] lines = File.ReadAllLines(Path.Combine(Place, "count.out"));
        Assert.Equal(Enumerable.Range(1, lines.Length).Select(n => $"{n}"), lines);
        return lines.Length;
    }

    private static async Task UnpackAsync()
    {
        Directory.CreateDirectory(Place);
        string archive = Path.Combine(AppContext.BaseDirectory, "Released", "checkpoints.tar.xz");
        using Process tar = Process.Start("tar", ["-C", Place, "-xf", archive]);
        await tar.WaitForExitAsync();
        Assert.Equal(0, tar.ExitCode);
    }
}
