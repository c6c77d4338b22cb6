using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A page of a private file that a checkpoint has saved, and that the program gave back to the file since, is the
/// file's after a restart. On older kernels too.
/// </summary>
[Trait("Category", "Long")]
public sealed class DroppedPagesTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("older")]
    [InlineData("oldest")]
    public async Task What_was_given_back_to_its_file_does_not_return(string? jacket)
    {
        using Work work = new();
        string command = $"'{Path.Combine(AppContext.BaseDirectory, "programs", "dropped")}' > output 2>&1";
        await using Jacketed program = await Jacketed.StartAsync(work.Folder, "-- " + command, jacket);
        await SaysAsync("written");
        await program.TakeAsync();
        work.Write("drop", "");
        await SaysAsync("dropped");
        await program.TakeAsync();
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();
        work.Write("look", "");
        Assert.True(await program.EndAsync() == 0, work.Said());
        Assert.EndsWith("as they were\n", work.Said(), StringComparison.Ordinal);

        Task SaysAsync(string word) => Until.TrueAsync(
            () => work.Said().EndsWith(word + "\n", StringComparison.Ordinal), $"the program says: {word}");
    }
}
