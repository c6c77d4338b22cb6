using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>A checkpoint outlives the version of Ccr that took it.</summary>
[Trait("Category", "Long")]
public sealed class UpgradeTests
{
    /// <summary>
    /// What the first release stored, with its jacket beside it: the program counts on where it stopped. Once it has
    /// run here, it needs the old version no more.
    /// </summary>
    [Fact]
    public async Task A_checkpoint_of_the_first_release_goes_on()
    {
        using ReleasedCheckpoint released = await ReleasedCheckpoint.OfFirstReleaseAsync();
        await released.RestartOrSkipAsync(LoaderSetup.LargerCache);
        Directory.Delete(released.PathOf("ctl"), recursive: true);
        await released.RestartAsync(LoaderSetup.NoCache);
        await released.RestartAsync(LoaderSetup.LegacyLayout);
    }

    /// <summary>A shell and two children, with numbers in the pipe between them: none is lost or repeated.</summary>
    [Fact]
    public async Task A_checkpoint_of_several_processes_of_the_second_release_goes_on()
    {
        using ReleasedCheckpoint released = await ReleasedCheckpoint.OfSecondReleaseAsync();
        await released.RestartOrSkipAsync(LoaderSetup.LargerCache);
        await released.RestartAsync(LoaderSetup.NoCache);
        await released.RestartAsync(LoaderSetup.LowStackLimit);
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
            AlteredJacket.Make("older"),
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
}
