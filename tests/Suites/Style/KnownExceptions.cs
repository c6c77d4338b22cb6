namespace Ccr.Style.Tests;

/// <summary>The uses that break a rule of the tree, in tests/Suites/Style/exceptions. A list may only shrink.</summary>
internal static class KnownExceptions
{
    /// <summary>The length of each list. Lower it with the list, and never raise it.</summary>
    private static readonly Dictionary<string, int> Lengths = new() { ["layers"] = 14, ["engines"] = 31 };

    /// <summary>Fails for a use that the list lacks, and for a line of the list whose use is gone.</summary>
    /// <param name="list">The name of the list.</param>
    /// <param name="uses">Each is a file and the type that it names.</param>
    /// <param name="within">The directory that was searched.</param>
    public static void AreAllOf(string list, IEnumerable<string> uses, string within)
    {
        SourceFile file = Repository.Files.Single(f => f.Path == $"tests/Suites/Style/exceptions/{list}.txt");
        string[] found = [.. uses];
        string[] listed = [.. file.Lines.Where(line => line.StartsWith($"{within}/", StringComparison.Ordinal))];

        Finding.None(found.Except(listed)
            .Select(use => $"{use}: docs/internals/ARCHITECTURE.md does not allow this use")
            .Concat(listed.Except(found).Select(use => $"{use}: this use is gone, so delete it from {file.Path}")));
        Assert.Equal(Lengths[list], file.Lines.Length);
    }
}
