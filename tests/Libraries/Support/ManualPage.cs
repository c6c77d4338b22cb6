namespace Ccr.TestSupport;

/// <summary>One fenced piece of a page.</summary>
/// <param name="Page">The page, from the repository's folder on.</param>
/// <param name="Line">The number of its first line.</param>
/// <param name="Language">The first word behind the fence: "csharp", "sh", "console", or nothing.</param>
/// <param name="SetUp">The rest of the fence's line.</param>
/// <param name="Lines">The lines between the fences.</param>
internal sealed record Piece(string Page, int Line, string Language, string SetUp, IReadOnlyList<string> Lines)
{
    /// <summary>Where it stands, as an editor takes it.</summary>
    public string At => $"{Page}:{Line}";
}

/// <summary>
/// The pages that readers copy from. The records of decisions in docs/internals/adr are not among them.
/// </summary>
internal static class ManualPage
{
    private const string Fence = "```";

    /// <summary>The repository's folder.</summary>
    public static string Root { get; } = ThisBuild.RepositoryRoot;

    /// <summary>All of them, from the repository's folder on.</summary>
    public static IEnumerable<string> All =>
    [
        "README.md", "CONTRIBUTING.md", "deploy/README.md", "deploy/kubernetes/README.md", "tests/README.md",
        .. Files("docs").Where(page => Path.GetFileName(Path.GetDirectoryName(page)) != "adr"),
        .. Files("samples"), .. Files("src"),
    ];

    /// <summary>The text of a page.</summary>
    public static string Read(string page) => File.ReadAllText(Path.Combine(Root, page));

    /// <summary>The fenced pieces of a page.</summary>
    public static IEnumerable<Piece> PiecesOf(string page) => PiecesOf(page, Read(page));

    /// <summary>The fenced pieces of a text.</summary>
    public static IEnumerable<Piece> PiecesOf(string page, string text)
    {
        string[] lines = text.ReplaceLineEndings("\n").Split('\n');
        for (int i = 0; i < lines.Length; i++)
        {
            string fence = lines[i].TrimStart();
            if (!fence.StartsWith(Fence, StringComparison.Ordinal))
            {
                continue;
            }

            int first = i + 1;
            int end = Array.FindIndex(lines, first, l => l.Trim() == Fence);
            Assert.True(end > 0, $"{page}:{first}: the fence is never closed");
            string[] words = fence[Fence.Length..].Split(' ', 2, StringSplitOptions.TrimEntries);
            yield return new Piece(page, first + 1, words[0], words.ElementAtOrDefault(1) ?? "", lines[first..end]);
            i = end;
        }
    }

    private static IEnumerable<string> Files(string folder) =>
        Directory.GetFiles(Path.Combine(Root, folder), "*.md", SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(Root, f).Replace('\\', '/')).Order(StringComparer.Ordinal);
}
