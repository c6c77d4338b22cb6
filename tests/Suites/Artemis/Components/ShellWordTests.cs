using Ccr.Protocol;

namespace Ccr.Artemis.Tests;

/// <summary>What is printed for copying means the same in a shell, and moves no terminal's cursor.</summary>
public sealed class ShellWordTests
{
    [Theory]
    [InlineData("/var/lib/ccr/tokyo")]
    [InlineData("")]
    [InlineData("my data; echo x")]
    [InlineData("it's $HOME `id` \\ \"x\"")]
    [InlineData("~root/*")]
    [InlineData("two\nlines, and \u001b[2J it's \\ cleared")]
    [InlineData("\u0085 next line")]
    public async Task A_word_comes_back_as_it_was(string text)
    {
        string word = ShellWord.Quoted(text);
        Assert.DoesNotContain(word, char.IsControl);
        if (OperatingSystem.IsWindows())
        {
            throw new MissingPrerequisiteException("bash", "run the tests on Linux");
        }

        Assert.Equal(text + "|", (await TestProcess.RunAsync("bash", "-c", $"printf '%s|' {word}")).Output);
    }

    [Fact]
    public void A_group_is_named_so_that_its_command_finds_it()
    {
        Assert.Equal("count", new GroupFolder(ArtemisFolder.Default, "count").InShell);
        Assert.Equal("count --dir '/my data; echo x'", new GroupFolder("/my data; echo x", "count").InShell);
    }
}
