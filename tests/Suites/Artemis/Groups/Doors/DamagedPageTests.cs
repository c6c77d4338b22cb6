using Ccr.Artemis.Groups.Doors;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>A program without files has its pages verified by the jacket, while that loads them.</summary>
[Trait("Category", "Long")]
public sealed class DamagedPageTests
{
    [Fact]
    public async Task The_jacket_finds_a_damaged_page_before_the_program_runs()
    {
        await using Doored doored = new();
        await doored.StartAsync();
        Assert.Equal("127.0.0.1", await doored.AskAsync("who"));
        await doored.KillAsync();
        PagePlace place;
        using (SegmentStore segments = SegmentStore.Open(new DiskDirectory(doored.Group.Segments), readOnly: true))
        {
            place = segments.ImageOf(doored.Newest).Pages.InOrder().ToArray().First(one => !one.Place.IsZero).Place;
        }

        string segment = Path.Combine(doored.Group.Segments, SegmentFile.NameOf(place.File));

        FlipBit();
        Assert.Equal(1, await doored.CcrctlAsync("restart", "p"));
        Assert.Contains($"{segment} has a page that is damaged", doored.Said, StringComparison.Ordinal);

        FlipBit();
        await doored.RestartAsync();
        Assert.Equal("127.0.0.1", await doored.AskAsync("who"));

        void FlipBit()
        {
            byte[] bytes = File.ReadAllBytes(segment);
            bytes[place.Offset + 1_000] ^= 4;
            File.WriteAllBytes(segment, bytes);
        }
    }
}
