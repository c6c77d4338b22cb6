using Ccr.Contract.Support;

namespace Ccr.Contract;

/// <summary>The comparison with the recorded contract accepts additions, and nothing else.</summary>
public sealed class ComparisonTests
{
    private const string Table = "action\tstate\n1.1\topen\n";
    private const string Json = """{ "total": 1, "note": null, "actions": [{ "state": "open" }] }""";
    private const string Help = """
        Usage:
          ccrctl show <ID> [options]

        Options:
          -n, --limit <N>  how many [default: 5]
          --held           only those in doubt
        """;

    [Theory]
    [InlineData("action\tstate\n", "action\tstate\tage\n")]
    [InlineData("\"total\": 1", "\"more\": true, \"total\": 1")]
    [InlineData("null", "\"text\"")]
    [InlineData("  --held ", "  --all  all of them\n  --held ")]
    [InlineData("  --held ", "  -H, --held ")]
    [InlineData("<ID>", "<ID> [<BRANCH>]")]
    public void An_addition_passes(string before, string after) => Assert.Empty(MissingAfter(before, after));

    [Theory]
    [InlineData("action\tstate\n", "state\taction\n")]
    [InlineData("action\tstate\n", "action\tage\tstate\n")]
    [InlineData("action\tstate\n", "action\tstates\n")]
    [InlineData("action\tstate\n", "action\n")]
    [InlineData("\"state\"", "\"status\"")]
    [InlineData("\"total\": 1", "\"total\": \"1\"")]
    [InlineData("\"note\": null, ", "")]
    [InlineData("-n, ", "")]
    [InlineData("--held", "--held-only")]
    [InlineData("--held", "--held <WHY>")]
    [InlineData("default: 5", "default: 50")]
    [InlineData("  --held ", "  --node <NAME> (REQUIRED)  which\n  --held ")]
    [InlineData("<ID>", "<ID> <BRANCH>")]
    public void A_removed_renamed_or_reordered_item_fails(string before, string after) =>
        Assert.NotEmpty(MissingAfter(before, after));

    private static string[] MissingAfter(string before, string after)
    {
        Assert.Contains(before, Table + Json + Help, StringComparison.Ordinal);
        return Observe(text => text.Replace(before, after, StringComparison.Ordinal))
            .Missing(Observe(text => text).Lines);
    }

    private static Observations Observe(Func<string, string> change)
    {
        Observations seen = new();
        seen.AddColumns("show", change(Table));
        seen.AddJson("show", change(Json));
        new HelpPage(change(Help)).AddTo(seen, "show");
        return seen;
    }
}
