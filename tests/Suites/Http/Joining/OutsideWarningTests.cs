using System.Transactions;

namespace Ccr.Http.Tests;

/// <summary>The cells of table.txt that surprise, and that Ccr can see at run time, get one warning.</summary>
[Trait("Category", "Integration")]
public sealed class OutsideWarningTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    private IEnumerable<string> Kinds =>
        Log.Records.Select(one => one.GetStructuredStateValue("OutsideTransaction")).OfType<string>();

    [Fact]
    public async Task An_accident_is_logged_once_with_its_kind()
    {
        (string Way, string Place, string Kind)[] cells =
        [
            ("a late task with RunAsync", "RunAsync", "late-task"),
            ("a late task's RunAsync, after it", "HTTP", "late-task"),
        ];
        foreach ((string way, string place, string kind) in cells)
        {
            int before = Kinds.Count();
            await TryAsync(way, place, commits: false);
            await TryAsync(way, place, commits: false);
            Assert.Equal($"{way}: {kind}", $"{way}: {string.Join(' ', Kinds.Skip(before))}");
        }
    }

    [Fact]
    public async Task The_scope_of_a_failed_attempts_task_is_logged()
    {
        await Assert.ThrowsAsync<FormatException>(() => Places["RunAsync"](
            () => Ways.StartLate(() => Ways.InScopeAsync(TransactionScopeOption.Required, () => InsertAsync(Ccr, 1))),
            () => throw new FormatException()));

        await Ways.EndWorkAsync();

        Assert.Equal(["late-task"], Kinds);
    }

    [Fact]
    public async Task Code_that_joins_or_leaves_on_purpose_gets_no_warning()
    {
        string[] ways = ["UseCcr", "RunAsync", "a service", "the outbox", "the same, only reading"];
        string[] leaving = ["EnterNothing, RunAsync", "EnterNothing, a scope"], entered = ["entered", "HTTP", "gRPC"];
        foreach ((string way, string place) in ways.SelectMany(_ => Places.Keys, (way, place) => (way, place))
            .Concat(leaving.SelectMany(_ => entered, (way, place) => (way, place)))
            .Append(("EnterNothing, a service", "RunAsync"))
            .Concat(Ways.All.Keys.Where(way => !way.Contains("late task", StringComparison.Ordinal))
                .Select(way => (way, "HTTP+Run"))))
        {
            await TryAsync(way, place, commits: false);
            Assert.False(Kinds.Any(), $"{way}, in {place}");
        }
    }
}
