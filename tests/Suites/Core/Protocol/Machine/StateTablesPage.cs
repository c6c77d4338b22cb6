using System.Text;
using System.Text.RegularExpressions;
using Ccr.Protocol.Machine;

namespace Ccr.Protocol.Tests.Machine;

/// <summary>
/// The README, written from the tables themselves and from the summaries of their states, events and actions.
/// </summary>
internal static partial class StateTablesPage
{
    private const string Head = """
        # State tables

        This page is generated from `src/Core/Protocol/Machine`. After a change there, regenerate it with:

            CCR_WRITE_PAGE=state-tables ./ccr test --group Core/Protocol

        A branch has two ends, the superior's and the subordinate's. Each end is in one of the states below. The row
        for an event gives the action and the next state. Events that end in lower case (`PREPAREreq`, `BEGINrsp`) are
        local requests of the node's coordinator, and are never sent.

        An APDU (a protocol message) without a row in the current state is a protocol error. The association is then
        aborted with a message such as "C-COMMIT-RI cannot come in UA", and the event LOSS follows.
        [The CCR standard](../../../../docs/internals/ccr-standard.md) explains the terms and the rules.
        [ADR 5](../../../../docs/internals/adr/0005-protocol-table.md) gives the reasons for some cells.

        """;

    /// <summary>Where the page is in this checkout.</summary>
    public static string Path { get; } =
        System.IO.Path.Combine(ThisBuild.RepositoryRoot, "src/Core/Protocol/Machine/README.md");

    /// <summary>What it has to say.</summary>
    public static string Text()
    {
        StringBuilder page = new(Head);
        Write<SuperiorState, SuperiorEvent, SuperiorAction>(page, "superior", SuperiorMachine.CellOf);
        Write<SubordinateState, SubordinateEvent, SubordinateAction>(page, "subordinate", SubordinateMachine.CellOf);
        return page.ToString();
    }

    private static void Write<TState, TEvent, TAction>(
        StringBuilder page, string end, Func<TState, TEvent, Cell<TState, TAction>> cellOf)
        where TState : struct, Enum
        where TEvent : struct, Enum
        where TAction : struct, Enum
    {
        string source = File.ReadAllText(
            $"{ThisBuild.RepositoryRoot}src/Core/Protocol/Machine/{typeof(TState).Name[..^5]}Machine.cs");
        page.Append($"\n## The {end}'s events\n\n| event | means |\n|---|---|\n");
        foreach (TEvent happening in Enum.GetValues<TEvent>())
        {
            string[] words = Summary(source, happening).Split(": ", 2);
            page.Append($"| {words[0]} | {words[1].TrimEnd('.')} |\n");
        }

        page.Append($"\n## The {end}'s states\n\n| state | event | what is done | next |\n|---|---|---|---|\n");
        foreach (TState state in Enum.GetValues<TState>())
        {
            page.Append($"| **{state}** | | **{Summary(source, state)}** | |\n");
            page.AppendJoin(
                "",
                from happening in Enum.GetValues<TEvent>()
                let cell = cellOf(state, happening)
                where cell.Verdict is Verdict.Do or Verdict.Drop
                let done = cell.Verdict == Verdict.Drop ? "passed over" : Words(source, cell.Action)
                group Summary(source, happening).Split(": ", 2)[0] by $"{done} | {cell.Next}" into events
                select $"| | {string.Join(", ", events)} | {events.Key} |\n");
        }
    }

    private static string Words<TAction>(string source, TAction actions)
        where TAction : struct, Enum
    {
        string[] words = [.. Enum.GetValues<TAction>()
            .Where(one => Convert.ToInt64(one, null) != 0 && actions.HasFlag(one))
            .Select(one => Summary(source, one).TrimEnd('.'))
            .Select(one => char.ToLowerInvariant(one[0]) + one[1..])];
        return words.Length > 0 ? string.Join("; ", words) : "nothing";
    }

    /// <summary>The summary of a member, for people who read the code and for those who read the page.</summary>
    private static string Summary<T>(string source, T member)
        where T : struct, Enum
    {
        int begin = source.IndexOf($" enum {typeof(T).Name}\n", StringComparison.Ordinal);
        Match found = Member().Matches(source, begin).FirstOrDefault(match => match.Groups["name"].Value == $"{member}")
            ?? throw new InvalidOperationException($"{typeof(T).Name}.{member} has no summary of one line.");
        return found.Groups["summary"].Value;
    }

    [GeneratedRegex(@"/// <summary>(?<summary>.+)</summary>\n    (?<name>\w+)( = [^,]+)?,")]
    private static partial Regex Member();
}
