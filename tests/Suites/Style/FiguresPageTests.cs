using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>Each figure stands in a row of a table. Only the README repeats some.</summary>
public sealed partial class FiguresPageTests
{
    private static readonly string[] Lines = ManualPage.Read("docs/reference/performance.md").Split('\n');

    [Fact]
    public void No_factor_stands_outside_the_rows() =>
        Finding.None(Lines.Where(line => !line.StartsWith('|') && Factor().IsMatch(line)));

    [Fact]
    public void The_README_repeats_only_current_factors()
    {
        string[] repeated = FactorsOf(ManualPage.Read("README.md"));
        Assert.NotEmpty(repeated);
        Finding.None(
            repeated.Except(Lines.SelectMany(FactorsOf)).Select(one => $"docs/reference/performance.md lacks {one}"));
    }

    private static string[] FactorsOf(string text) => [.. Factor().Matches(text).Select(match => match.Value)];

    [GeneratedRegex(@"\b\d+\.\d+x")]
    private static partial Regex Factor();
}
