namespace Ccr.Os.Tests;

/// <summary>The tags are those of [MS-FSCC] 2.1.2.1.</summary>
public sealed class ReparseTagTests
{
    [Theory]
    [InlineData(0xA000_000C, true)] // symbolic link
    [InlineData(0xA000_0003, true)] // junction or mount point
    [InlineData(0xA000_001D, true)] // symbolic link of WSL
    [InlineData(0u, true)]
    [InlineData(0x8000_0013, false)] // deduplicated
    [InlineData(0x8000_0017, false)] // compressed by the overlay filter
    [InlineData(0x9000_001A, false)] // cloud file
    public void Only_a_reparse_point_that_names_another_file_is_a_link(uint tag, bool isLink) =>
        Assert.Equal(isLink, ReparseTags.IsLink(tag));
}
