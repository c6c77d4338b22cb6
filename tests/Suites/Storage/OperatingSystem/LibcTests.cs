using System.Runtime.InteropServices;

namespace Ccr.Os.Tests;

/// <summary>What the kernels of the processors do not have in common.</summary>
public sealed class LibcTests
{
    /// <summary>fcntl.h of each: where a folder is opened with another flag, no node starts.</summary>
    [Theory]
    [InlineData(Architecture.X64, 0x10000, 0x20000)]
    [InlineData(Architecture.Arm64, 0x4000, 0x8000)]
    [InlineData(Architecture.RiscV64, 0x10000, 0x20000)]
    public void Each_processor_has_its_own_flags(Architecture processor, int directory, int noFollow) =>
        Assert.Equal((directory, noFollow), Libc.OpenFlagsOn(processor));

    [Fact]
    public void A_name_that_is_no_text_comes_back_as_it_was()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new MissingPrerequisiteException("file names that are bytes", "run the tests on Linux");
        }

        byte[] octets = [.. "a-"u8, 0xFF, 0xC3, .. "-\u00e4-\U0001F600"u8];
        string name = FileNames.Read(octets);
        Assert.Equal(octets, FileNames.Octets(name));
        Assert.EndsWith("-\u00e4-\U0001F600", name, StringComparison.Ordinal);

        string path = Path.Combine(Path.GetTempPath(), $"ccr-os-{Guid.NewGuid():n}-{name}");
        Libc.OpenWithoutLock(path, Libc.OpenReadWrite | Libc.OpenCreate, 0x180).Dispose();
        Assert.True(FileStat.Under(path)!.Value.IsRegular);
        Assert.Equal(0, Libc.unlinkat(Libc.AtFdCwd, path, 0));
        Assert.Null(FileStat.Under(path));
    }
}
