using System.Diagnostics;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;
using static Ccr.Artemis.Processes.Support.LoaderSetup;

namespace Ccr.Artemis.Processes;

/// <summary>A restart does not depend on where the loader puts libraries, with any release's jacket.</summary>
[Trait("Category", "Integration")]
public sealed class LibraryAddressTests : IDisposable
{
    private const string Today = "today", First = "3e8b2c7", Second = "2f236be";
    private const string Alone = "perl count.pl", Several = "sh -c 'perl count.pl; exit 1'";

    // A wait with a timeout makes the jacket call the C library.
    private const string Counter = """
        $| = 1;
        for ($n = 1; ; $n++) { print "$n\n"; select undef, undef, undef, 0.01 }
        """;

    private readonly Work _work = new();
    private readonly Work _scratch = new();

    private string Output => Path.Combine(_work.Folder, Jacketed.Output);

    [Theory]
    [InlineData(Today, Alone, Usual, LargerCache)]
    [InlineData(Today, Alone, LargerCache, Usual)]
    [InlineData(Today, Alone, Usual, NoCache)]
    [InlineData(Today, Alone, Usual, SystemPreload)]
    [InlineData(Today, Alone, Usual, LegacyLayout)]
    [InlineData(Today, Alone, SlightlyLower, LowStackLimit)]
    [InlineData(Today, Several, Usual, LargerCache)]
    [InlineData(Today, Several, LegacyLayout, NoCache)]
    [InlineData(Today, Several, HighStackLimit, LowStackLimit)]
    [InlineData(First, Alone, Usual, LargerCache)]
    [InlineData(First, Alone, LargerCache, NoCache)]
    [InlineData(First, Alone, SlightlyLower, LowStackLimit)]
    [InlineData(Second, Alone, Usual, NoCache)]
    [InlineData(Second, Alone, LegacyLayout, Usual)]
    [InlineData(Second, Several, Usual, LargerCache)]
    [InlineData(Second, Several, SlightlyLower, LowStackLimit)]
    public async Task A_program_goes_on_where_libraries_are_loaded_elsewhere(
        string jacket, string command, LoaderSetup atStart, LoaderSetup atRestart)
    {
        await using Jacketed program = await StartAsync(jacket, command, atStart.Wrapper(_scratch.Folder));
        await RestartAsync(program, atRestart);
        await RestartAsync(program, atStart);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(Alone)]
    [InlineData(Several)]
    public async Task The_groups_directory_may_have_a_name_that_the_loader_would_split(string command)
    {
        await using Jacketed program = await StartAsync(Today, command, Usual.Wrapper(_scratch.Folder), "my data: 1");
        await RestartAsync(program, LegacyLayout);
        Assert.DoesNotContain(
            Directory.GetFileSystemEntries($"/proc/{program.Pid}/fd"),
            fd => new FileInfo(fd).LinkTarget?.EndsWith("/common", StringComparison.Ordinal) == true);
    }

    /// <summary>The checkpoint holds the C library's pages then, and no name of a file.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(Today)]
    [InlineData(Second)]
    public async Task A_program_goes_on_whose_C_library_was_installed_again(string jacket)
    {
        using Process self = Process.GetCurrentProcess();
        string installed = self.Modules.Cast<ProcessModule>().First(one => one.ModuleName == "libc.so.6").FileName;
        string copy = Path.Combine(_scratch.Folder, "libc.so.6");
        File.Copy(installed, copy);
        await using Jacketed program = await StartAsync(
            jacket, Alone, Usual.Wrapper(_scratch.Folder, $"export LD_LIBRARY_PATH='{_scratch.Folder}'"));
        File.Delete(copy);
        File.Copy(installed, copy);
        await RestartAsync(program, LargerCache);
        await RestartAsync(program, NoCache);
    }

    /// <summary>A released jacket has not saved which function it called, and a guess could crash.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(Alone)]
    [InlineData(Several)]
    public async Task A_released_jacket_is_refused_where_another_library_replaces_a_function(string command)
    {
        await using Jacketed program = await StartAsync(Second, command, Usual.Wrapper(_scratch.Folder));
        CheckpointFailedException refused =
            await Assert.ThrowsAsync<CheckpointFailedException>(() => RestartAsync(program, SystemPreload));
        Assert.Contains("/etc/other_clock.so is loaded here", refused.Message, StringComparison.Ordinal);

        await program.EndAsync();
        program.Wrapper = LargerCache.Wrapper(_scratch.Folder);
        await program.RestartAsync();
        await CountsOnAsync(program);
    }

    public void Dispose()
    {
        _work.Dispose();
        _scratch.Dispose();
    }

    private async Task<Jacketed> StartAsync(string jacket, string command, string[] wrapper, string directory = "dir")
    {
        _work.Write("count.pl", Counter);
        Jacketed program = await Jacketed.ServeAsync(_work.Folder, await DirectoryOfAsync(jacket), directory);
        program.Wrapper = wrapper;
        program.Launch($"-- {command} > {Jacketed.Output} 2>&1");
        await program.ArrivedAsync();
        await CountsOnAsync(program);
        return program;
    }

    /// <summary>Takes a checkpoint, kills the program, and restarts it.</summary>
    private async Task RestartAsync(Jacketed program, LoaderSetup setup)
    {
        string commandLine = CommandLineOf(program);
        await program.TakeAsync();
        await program.KillAsync();
        program.Wrapper = setup.Wrapper(_scratch.Folder);
        await program.RestartAsync();
        await CountsOnAsync(program);
        Assert.Equal(commandLine, CommandLineOf(program));
    }

    private async Task CountsOnAsync(Jacketed program)
    {
        int before = Numbers.CountIn(Output);
        await Until.TrueAsync(() => Numbers.CountIn(Output) > before + 2 || !program.IsAlive, "it counts", 120_000);
        if (!program.IsAlive)
        {
            Assert.Fail($"The program ended with {await program.EndAsync()}. {_work.Said()}");
        }

        Numbers.AreConsecutive(Output);
    }

    private static string CommandLineOf(Jacketed program) =>
        File.ReadAllText($"/proc/{program.Pid}/cmdline") + File.ReadAllText($"/proc/{program.Pid}/environ");

    private async Task<string?> DirectoryOfAsync(string jacket)
    {
        if (jacket == Today)
        {
            return null;
        }

        using ReleasedCheckpoint released = await (jacket == First
            ? ReleasedCheckpoint.OfFirstReleaseAsync()
            : ReleasedCheckpoint.OfSecondReleaseAsync());
        string directory = jacket == First ? "ctl/jacket" : "groups/groups/pipeline/jacket";
        File.Copy(released.PathOf(directory + "/libjacket.so"), Path.Combine(_scratch.Folder, "libjacket.so"));
        return _scratch.Folder;
    }
}
