namespace Ccr.Packages;

/// <summary>The text that a reader copies from a page.</summary>
internal static class Manual
{
    public const string Readme = "README.md";
    public const string Start = "docs/dotnet/getting-started.md";
    public const string Deploy = "deploy/README.md";

    /// <summary>The whole program of the README, and not the excerpt on its first screen.</summary>
    public static string ReadmeProgram =>
        Fences(Readme, "csharp").Single(fence => fence.Contains("CcrRuntime.StartAsync", StringComparison.Ordinal));

    /// <summary>The fences of one language, in their order.</summary>
    public static string[] Fences(string page, string language = "sh") =>
        [.. ManualPage.PiecesOf(page).Where(p => p.Language == language).Select(p => string.Join('\n', p.Lines))];

    /// <summary>The first fence of commands that has these words.</summary>
    public static string Commands(string page, string words) =>
        Fences(page).FirstOrDefault(fence => fence.Contains(words, StringComparison.Ordinal))
        ?? throw new InvalidOperationException($"{page} has no commands with '{words}'.");
}
