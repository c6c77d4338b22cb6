using System.Reflection;

namespace Ccr.Artemis.Tests;

/// <summary>Where the jacket cannot be built, all else is built without it: the build asks before it tries.</summary>
[Needs("gcc make /usr/include/stdio.h")]
public sealed class JacketNeedsTests : IDisposable
{
    private static readonly string s_jacket = typeof(JacketNeedsTests).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == "JacketFolder").Value!;

    private readonly string _headers = Directory.CreateTempSubdirectory("ccr-h-").FullName;

    [Theory]
    [InlineData("#define __GLIBC__ 2\n#define __GLIBC_PREREQ(major, minor) ((major) < 2 || (minor) <= 31)", false)]
    [InlineData("/* another C library says nothing of itself */", false)]
    [InlineData("#include_next <features.h>", true)]
    public async Task An_older_C_library_is_found_out(string features, bool isPossible)
    {
        await File.WriteAllTextAsync(Path.Combine(_headers, "features.h"), features + "\n");
        TestCommand make = new("make", "-s", "-C", s_jacket, "possible") { Environment = { ["CPATH"] = _headers } };
        ProcessResult asked = await make.RunAsync(expected: null);

        Assert.Equal(isPossible, asked.ExitCode == 0);
        Assert.Equal(!isPossible, asked.Error.Contains("glibc 2.35 or later", StringComparison.Ordinal));
    }

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(_headers, recursive: true);
}
