using System.Text.Json.Nodes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Tests;

/// <summary>Lists that do not fit one frame, and nodes that are slow.</summary>
public sealed class LongAnswerTests
{
    private const int Parts = 3;
    private static readonly AeTitle Tokyo = AeTitle.Of(NodeName.Parse("tokyo"));
    private readonly Shell _shell = new();

    [Fact]
    public async Task A_list_in_parts_is_printed_whole()
    {
        int part = 0;
        await using FakeManager manager = new(m =>
        {
            part++;
            Actions actions = new(((IReferenceMessage)m).Reference, Parts, [Action((ulong)part)]);
            return actions with { More = part < Parts };
        });
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "list", "--json"));
        JsonArray actions = JsonNode.Parse(_shell.Output.ToString())!["actions"]!.AsArray();
        Assert.Equal(
            ["tokyo:3.1", "tokyo:3.2", "tokyo:3.3"], actions.Select(one => one!["action"]!.GetValue<string>()));
        Assert.Equal(
            [typeof(AskActions), typeof(AskRest), typeof(AskRest)], manager.Asked.Select(asked => asked.GetType()));
    }

    [Theory]
    [InlineData(false, 100_000)]
    [InlineData(true, 100)]
    public async Task At_a_terminal_the_oldest_are_shown_else_all(bool atTerminal, int limit)
    {
        await using FakeManager manager = new(m => new Actions(((AskActions)m).Reference, 0, []));
        string[] words = ["--data", manager.Folder, "list"];
        await (atTerminal ? _shell.AnswerAsync("", words) : _shell.RunAsync(words));
        Assert.Equal(limit, Assert.IsType<AskActions>(Assert.Single(manager.Asked)).Limit);
    }

    [Fact]
    public async Task What_is_said_of_a_list_that_is_not_whole_is_so()
    {
        await using FakeManager manager = new(m => new Actions(((AskActions)m).Reference, 500, [Action(1)]));
        await _shell.RunAsync("--data", manager.Folder, "list", "--limit", "1");
        Assert.Equal("1 of 500, the oldest; more with --limit 500.", _shell.Error.ToString().Trim());
    }

    [Theory]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("100001")]
    public async Task A_limit_that_cannot_be_is_refused_and_not_changed(string limit)
    {
        Assert.Equal(ExitCodes.Usage, await _shell.RunAsync("list", $"--limit={limit}"));
        Assert.Contains("from 1 to 100000", _shell.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nothing_is_recorded_is_said_only_when_all_have_answered()
    {
        NodeName[] missing = [NodeName.Parse("tokyo")];
        await using FakeManager manager = new(m => new Trace(((AskTrace)m).Reference, [], missing));
        Assert.Equal(ExitCodes.Unreachable, await _shell.RunAsync("--data", manager.Folder, "trace", "3.1"));
        string said = _shell.Error.ToString();
        Assert.Contains("tokyo did not answer in time", said, StringComparison.Ordinal);
        Assert.DoesNotContain("Nothing is recorded", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Recover_asks_for_one_action_or_for_all()
    {
        await using FakeManager manager = new(m => new Accomplished(((IReferenceMessage)m).Reference, "Done."));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "recover"));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("--data", manager.Folder, "recover", "3.42"));
        Assert.Equal(
            [null, "tokyo:3.42"], manager.Asked.Cast<RecoverNow>().Select(asked => asked.Action?.ToString()));
    }

    private static ActionStatus Action(ulong counter) => new(
        new AtomicActionId(Tokyo, Suffix.OfCounter(3, counter)), null, null, "Active", 1, Outcome.Active, [], [], "");
}
