using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>Of shared memory a cut copies what has changed, whoever changed it, and however.</summary>
[Trait("Category", "Long")]
public sealed class SharedWritesTests
{
    private const int SharedPages = 8192;

    [Theory]
    [InlineData("member")]
    [InlineData("kernel")]
    [InlineData("child")]
    [InlineData("drop")]
    [InlineData("drop-table")]
    [InlineData("unmap")]
    [InlineData("end")]
    [InlineData("second")]
    [InlineData("second-raw")]
    [InlineData("remove")]
    [InlineData("remove-raw")]
    public async Task A_changed_page_comes_back(string way)
    {
        using Work work = new();
        await using Jacketed program =
            await Jacketed.StartAsync(work.Folder, $"-- {Rounds.Named("writers")} {way} > output 2>&1");
        await DoneAsync(work, 1);
        for (int order = 1; order <= 2; order++) // the second one in memory that a restart has made
        {
            await program.TakeAsync();
            work.Write("orders", new string('x', order));
            await DoneAsync(work, 1 + order);
            await program.TakeAsync();
            long copied = GroupReport.Read(program.Folder).Checkpoints[^1].Figures.DirtyPages;
            bool mayBeNew = way is "second-raw" or "unmap" or "end"; // to the process that saves it
            Assert.True(mayBeNew || copied < SharedPages / 4, $"{copied} pages were copied");
            await program.KillAsync();
            await program.RestartAsync();
        }

        work.Write("go", "");
        Assert.True(await program.EndAsync() == 0, work.Said());
        Assert.EndsWith("as before\n", work.Said(), StringComparison.Ordinal);
    }

    private static Task DoneAsync(Work work, int times) => Until.TrueAsync(
        () => work.Said() == string.Concat(Enumerable.Repeat("done\n", times)), $"it has said done {times} times");
}
