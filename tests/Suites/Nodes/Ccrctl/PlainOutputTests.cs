using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Tests;

/// <summary>What goes into a pipe or a file is for programs, and steers no terminal that shows it later.</summary>
public sealed class PlainOutputTests
{
    private const string Clears = "\u001b[2J\u202e";
    private static readonly AeTitle Tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
    private readonly Shell _shell = new();

    [Fact]
    public async Task A_table_is_a_line_for_each_entry_with_fields_parted_by_tabs()
    {
        await using FakeManager manager = new(m => new Actions(((AskActions)m).Reference, 2, [Action(1), Action(2)]));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "list"));
        string[][] lines = [.. Lines().Select(line => line.Split('\t'))];
        Assert.Equal(["transaction", "superior", "state", "age", "outcome", "branches", "note"], lines[0]);
        Assert.Equal(["tokyo:3.1", "-", "committing", "1.5 s", "committed", "node osaka", "-"], lines[1]);
        Assert.Equal(3, lines.Length);
        Assert.Empty(_shell.Error.ToString());
    }

    [Fact]
    public async Task A_pipe_gets_the_words_of_a_terminal_and_JSON_keeps_the_codes()
    {
        BranchStatus branch = new(new BranchId(Tokyo, Suffix.OfInteger(1)), "node osaka", "SR");
        ActionStatus status = Action(1) with { State = "Ready/DU", Branches = [branch] };
        Orphan orphan = new("orders", "x", "", null, null, "", -1, -1, -1, "not mine: promised to node osaka");
        await using FakeManager manager = new(m => m is AskOrphans ask
            ? new Orphans(ask.Reference, [orphan], [])
            : new Actions(((AskActions)m).Reference, 1, [status]));

        string shown = await OutputOfAsync("show", "3.1"), json = await OutputOfAsync("show", "3.1", "--json");

        Assert.Matches(@"^transaction tokyo:3.1\s+state +prepared, disconnected, since", shown);
        Assert.Contains("\tnode osaka\tprepared", shown, StringComparison.Ordinal);
        Assert.Matches("(?s)\ttransaction\t.*not mine: prepared for node osaka", await OutputOfAsync("orphans"));
        Assert.Matches("(?s)\"action\".*\"Ready/DU\".*\"SR\"", json);
        Assert.Contains("promised to", await OutputOfAsync("orphans", "--json"), StringComparison.Ordinal);

        async Task<string> OutputOfAsync(params string[] words)
        {
            Shell shell = new();
            Assert.Equal(ExitCodes.Done, await shell.RunAsync(["--data", manager.Folder, .. words]));
            return shell.Output.ToString();
        }
    }

    [Fact]
    public async Task Text_of_others_is_shown_and_not_obeyed()
    {
        ActionStatus status = Action(1) with { Note = $"one\ttwo\nthree {Clears}" };
        await using FakeManager manager = new(m => new Actions(((AskActions)m).Reference, 1, [status]));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "list"));
        Assert.EndsWith(@"	one\u0009two\u000Athree \u001B[2J\u202E", Lines()[^1], StringComparison.Ordinal);

        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "show", "3.1"));
        Assert.DoesNotContain('\u001b', _shell.Output.ToString());
    }

    [Fact]
    public async Task What_a_refusal_says_is_shown_and_not_obeyed()
    {
        Refusal refusal = new(RefusalCode.NotPermitted, $"No. {Clears}");
        await using FakeManager manager = new(_ => null) { OnHello = new RequestRefused(0, refusal) };
        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync("--data", manager.Folder, "status"));
        Assert.Equal(@"ccrctl: No. \u001B[2J\u202E", _shell.Error.ToString().Trim());
    }

    [Fact]
    public void At_a_terminal_tables_have_frames_and_what_is_printed_is_not_obeyed()
    {
        StringWriter screen = new();
        Terminal terminal = new(screen, TextWriter.Null, TextReader.Null, interactive: true);
        terminal.Table(["name"], [["a"]], "nothing");
        terminal.Output.Write($"two\r\nlines\t{Clears}\n");
        Assert.Contains("╭", screen.ToString(), StringComparison.Ordinal);
        Assert.EndsWith("two\nlines\t\\u001B[2J\\u202E\n", screen.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void NO_COLOR_means_no_escape_codes_at_a_terminal_either()
    {
        string? before = Environment.GetEnvironmentVariable("NO_COLOR");
        Environment.SetEnvironmentVariable("NO_COLOR", "1");
        try
        {
            StringWriter screen = new();
            new Terminal(screen, TextWriter.Null, TextReader.Null, interactive: true).Table(["name"], [["a"]], "");
            Assert.DoesNotContain('\u001b', screen.ToString());
        }
        finally
        {
            Environment.SetEnvironmentVariable("NO_COLOR", before);
        }
    }

    private string[] Lines() => _shell.Output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static ActionStatus Action(ulong counter) => new(
        new AtomicActionId(Tokyo, Suffix.OfCounter(3, counter)), null, null, "Committing", 1_500, Outcome.Committed,
        [new BranchStatus(new BranchId(Tokyo, Suffix.OfInteger(1)), "node osaka", "ready")], [], "");
}
