using Ccr.Ccrctl.FileSteps;

namespace Ccr.Ccrctl.Tests;

/// <summary>Names and numbers of "ccrctl run" as people type and save them.</summary>
public sealed class QuotedStepTests
{
    [Theory]
    [InlineData("t.files:\"my notes.txt\" read", "my notes.txt", "")]
    [InlineData("t.files:'my notes.txt' write two  words", "my notes.txt", "two  words")]
    [InlineData("'t.files:my notes.txt' append \"quotes\" of a text stay", "my notes.txt", "\"quotes\" of a text stay")]
    [InlineData("t.files:docs/'the end'/\"a b\".txt delete", "docs/the end/a b.txt", "")]
    [InlineData("t.files:my\\ notes.txt read", "my notes.txt", "")]
    [InlineData("t.files:\"a \\\"b\\\" c\" read", "a \"b\" c", "")]
    [InlineData("t.files:'a \"b\" c' read", "a \"b\" c", "")]
    [InlineData("  t.files:\"a b\" \t read ", "a b", "")]
    [InlineData("t.files:o'brien write it's so", "o'brien", "it's so")]
    [InlineData("t.files:back\\slash read", "back\\slash", "")]
    public void A_name_with_spaces_stands_in_quotes(string text, string path, string rest)
    {
        Assert.True(FileStep.TryParse(text, out FileStep? step, out string? error), error);
        Assert.Equal(("t.files", path, rest), (step.Server, step.Path, step.Text));
    }

    [Theory]
    [InlineData("t.files:\"my notes.txt read", "a quote (\") is opened and not closed")]
    [InlineData("t.files:'notes read", "a quote (') is opened and not closed")]
    [InlineData("t.files:my notes.txt read", "Put a name with a space in quotes")]
    [InlineData("t.files:\"my notes.txt\"", "has no verb")]
    public void What_is_wrong_with_a_quote_is_said(string text, string sentence)
    {
        Assert.False(FileStep.TryParse(text, out _, out string? error));
        Assert.Contains(sentence, error, StringComparison.Ordinal);
    }
}
