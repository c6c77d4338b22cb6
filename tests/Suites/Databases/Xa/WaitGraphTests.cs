using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>The choice of a deadlock's victim, and what replicas exchange for it.</summary>
public sealed class WaitGraphTests
{
    [Theory]
    [InlineData("12 21", "", "2")]
    [InlineData("12 23 31", "", "3")]
    [InlineData("12 23 31", "3", "2")]
    [InlineData("12 21", "12", "")]
    [InlineData("12 23 34", "", "")]
    [InlineData("12 21 31", "", "2")]
    [InlineData("12 21 34 43", "", "24")]
    [InlineData("12 21 23 32", "", "2")]
    public void Each_cycle_loses_its_youngest_active_transaction(string waits, string committing, string victims)
    {
        WaitGraph graph = GraphOf(waits, committing);

        Assert.Equal(victims, string.Concat("1234".Where(n => graph.CycleWithVictim(Of(n, committing)) is not null)));
    }

    [Fact]
    public void A_cycle_counts_only_if_two_readings_show_all_of_it()
    {
        Assert.Null(GraphOf("12 21").ConfirmedBy(GraphOf("12")).CycleWithVictim(Of('2')));
        Assert.Equal(
            [("2", "21"), ("1", "12")], GraphOf("12 21").ConfirmedBy(GraphOf("21 12")).CycleWithVictim(Of('2')));
    }

    [Fact]
    public void A_cycle_within_one_server_is_left_to_that_server()
    {
        WaitGraph graph = GraphOf("21");
        graph.Add("db", "db", [new("a", "b"), new("b", "a")], [new("a", IsWaiting: true, Of('1'))]);

        Assert.False(graph.IsInCycle(Of('1')));
    }

    [Fact]
    public void Published_sessions_are_read_whole_or_not_at_all()
    {
        SessionOwner[] owners = [new("7:3/9", true, new(5, "shop-r1:1.2", false)), new("x8:", false, Of('9', "9"))];
        byte[] content = SessionOwner.Format(owners);
        ulong[] keys = [.. PostgreSqlLockViews.Encode(content).Order()];

        Assert.Equal("7:3/9 w 5 a shop-r1:1.2\nx8: h 57 c 9", Encoding.UTF8.GetString(content));
        Assert.Equal(owners, SessionOwner.Parse(PostgreSqlLockViews.Decode(keys)));
        Assert.All(keys, lost => Assert.Empty(PostgreSqlLockViews.Decode([.. keys.Where(key => key != lost)])));
        Assert.Empty(SessionOwner.Parse([.. "7: w x a name\n7: w 5 a \u001b[2J\n7:\n"u8, 0xFF]));
    }

    private static WaitingTransaction Of(char number, string committing = "") =>
        new(number, $"{number}", committing.Contains(number, StringComparison.Ordinal));

    /// <summary>"12": transaction 1 waits for transaction 2, in a database of that name.</summary>
    private static WaitGraph GraphOf(string waits, string committing = "")
    {
        WaitGraph graph = new();
        foreach (string wait in waits.Split(' '))
        {
            graph.Add(wait, wait, [new("w", "h")],
                [new("w", true, Of(wait[0], committing)), new("h", false, Of(wait[1], committing))]);
        }

        return graph;
    }
}
