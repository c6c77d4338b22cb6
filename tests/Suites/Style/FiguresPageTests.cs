using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Each figure stands in a row that a benchmark prints. Only the README repeats some.</summary>
public sealed partial class FiguresPageTests
{
    private static readonly string[] Lines = ManualPage.Read("docs/FIGURES.md").Split('\n');

    [Fact]
    public void A_benchmark_prints_every_row()
    {
        string[] rows =
        [
            .. Lines.Where(line => line.StartsWith("| ", StringComparison.Ordinal)
                && !line.EndsWith("| Benchmark |", StringComparison.Ordinal)),
        ];
        Assert.NotEmpty(rows);
        Finding.None(rows.Where(row => !IsPrinted(Row().Match(row))).Select(row => $"No benchmark prints {row}"));
    }

    [Fact]
    public void No_factor_stands_outside_the_rows() =>
        Finding.None(Lines.Where(line => !Row().IsMatch(line) && Factor().IsMatch(line)));

    [Fact]
    public void The_README_repeats_only_current_factors()
    {
        string[] repeated = FactorsOf(ManualPage.Read("README.md"));
        Assert.NotEmpty(repeated);
        Finding.None(repeated.Except(Lines.SelectMany(FactorsOf)).Select(one => $"docs/FIGURES.md lacks {one}"));
    }

    private static string[] FactorsOf(string text) => [.. Factor().Matches(text).Select(match => match.Value)];

    private static bool IsPrinted(Match row) => row.Success && Repository.CSharp.Any(file => file.IsIn("bench")
        && file.Text.Contains($"\"{row.Groups["label"].Value}\"", StringComparison.Ordinal)
        && file.Text.Contains($"\"{row.Groups["benchmark"].Value}\"", StringComparison.Ordinal));

    [GeneratedRegex(@"^\| (?<label>[^|]+) \| ((about the same|[\d.,]+(x| \w+))(, )?)+ \| `(?<benchmark>.+)` \|$")]
    private static partial Regex Row();

    [GeneratedRegex(@"\b\d+\.\d+x")]
    private static partial Regex Factor();
}
