namespace Ccr.Style.Tests;

/// <summary>Copies of the files in deploy stay equal to their originals.</summary>
public sealed class KubernetesFileTests
{
    [Fact]
    public void The_YAML_in_the_manual_is_taken_from_the_manifests() => Assert.All(
        ManualPage.All.Where(page => page.Contains("kubernetes", StringComparison.OrdinalIgnoreCase))
            .SelectMany(ManualPage.PiecesOf).Where(piece => piece.Language == "yaml"),
        piece =>
        {
            string file = ManualPage.Read(piece.SetUp["from ".Length..]).ReplaceLineEndings("\n");
            Assert.Contains(
                Enumerable.Range(0, 16).Select(depth => Indented(piece.Lines, depth)),
                text => $"\n{file}".Contains($"\n{text}", StringComparison.Ordinal));
        });

    [Fact]
    public void The_PrometheusRule_has_the_alert_rules() => Assert.EndsWith(
        $"\nspec:\n{Indented(File.ReadLines(Path.Combine(ManualPage.Root, "deploy/prometheus-rules.yml")), 2)}",
        ManualPage.Read("deploy/kubernetes/monitoring/rules.yaml").ReplaceLineEndings("\n"));

    private static string Indented(IEnumerable<string> lines, int depth) =>
        string.Concat(lines.Select(line => $"{new string(' ', line == "" ? 0 : depth)}{line}\n"));
}
