using System.Xml.Linq;

namespace Ccr.Style.Tests;

/// <summary>NuGet caches packages by version, so different code needs a different one.</summary>
public sealed class VersionTests
{
    /// <summary>The SDK's templates reference an earlier patch, and would not restore beside a later one.</summary>
    [Fact]
    public void A_library_requires_only_the_first_patch_of_Microsoft_Extensions() => Finding.None(
        from file in Repository.Files
        where file.Path.EndsWith(".csproj", StringComparison.Ordinal)
            && file.Text.Contains("<IsPackable>true", StringComparison.Ordinal)
            && !file.Text.Contains("<PackAsTool>", StringComparison.Ordinal)
        from line in file.Lines
        where line.Contains("Include=\"Microsoft.Extensions.", StringComparison.Ordinal)
            && !line.Contains("$(ExtensionsFloor)", StringComparison.Ordinal)
        select $"{file.Path}: {line.Trim()}");

    [Fact]
    public void The_version_is_higher_than_that_of_every_release()
    {
        Version current = new(XDocument.Parse(Repository.Files.Single(f => f.Path == "eng/Common.props").Text)
            .Descendants("Version").Single().Value);
        string[][] releases =
        [
            .. Repository.Files.Single(f => f.Path == "eng/releases.txt").Lines
                .Where(line => !line.StartsWith('#')).Select(line => line.Split(' ')),
        ];

        Assert.NotEmpty(releases);
        Finding.None(
            from release in releases
            where new Version(release[1]) >= current
            select $"eng/Common.props: {release[0]} was released as {release[1]}, so raise the version");
    }
}
