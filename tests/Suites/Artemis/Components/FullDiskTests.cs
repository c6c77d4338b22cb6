using Ccr.Artemis.Tests.Support;
using Ccr.Client;

namespace Ccr.Artemis.Tests;

/// <summary>A disk that has no room left: what is written to it goes to /dev/full, which says so.</summary>
public sealed class FullDiskTests
{
    private const string Full = "/dev/full";

    [Fact]
    public async Task A_checkpoint_that_does_not_fit_is_refused_in_words_and_the_last_one_stays()
    {
        await using ServerBench bench = await ServerBench.StartAsync();
        using FakeJacket jacket = await bench.ProgramAsync();
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        string[] drafts =
        [
            .. Enumerable.Range(2, 4).Select(id => Path.Combine(bench.Folder.Segments, $"{id:D10}.draft")),
        ];
        Array.ForEach(drafts, draft => File.CreateSymbolicLink(draft, Full));

        jacket.Program.Run(20);
        CcrOutcome refused = await bench.TakeAsync(jacket);
        Assert.Contains(
            $"the disk that holds '{bench.Folder.Root}' is full", refused.Refusal!.Text, StringComparison.Ordinal);
        bench.Holds(jacket, 1);

        Array.ForEach(drafts, File.Delete); // there is room again
        jacket.Program.Run(20);
        Assert.True((await bench.TakeAsync(jacket)).IsCommitted);
        bench.Holds(jacket, jacket.LastNumber);
        bench.Holds(jacket, 1);
    }
}
