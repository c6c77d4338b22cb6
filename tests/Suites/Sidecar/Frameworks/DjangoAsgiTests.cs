using static System.Net.HttpStatusCode;
using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Django 6 under ASGI, with psycopg 3, its own pool, asynchronous views and tasks.</summary>
[Trait("Category", "Long")]
[Needs($"{CurrentPython} {Wheel}")]
public sealed class DjangoAsgiTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    [Fact]
    public async Task A_connection_that_returns_to_the_pool_takes_no_other_request_into_the_transaction()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "write,release");
        await EndAsync(transaction, commits: false);

        await AssertRowsAsync(orders: string.Join(' ', Enumerable.Range(0, 6).Select(n => $"ID-other{n}")));
    }

    [Fact]
    public async Task Asynchronous_work_commits_with_its_call_and_its_task_or_leaves_nothing()
    {
        Assert.Equal("failed", await PostAsync(null, "arun", "fail"));
        await AssertRowsAsync();
        Assert.Equal("committed", await PostAsync(null, "arun", "nothing"));

        await AssertRowsAsync("ID", "ID", "ID");
        await UntilAsync("the task is queued", () => Logged($"queued {Id}") > 0);
        Assert.Equal(1, Logged($"queued {Id}"));
    }

    [Fact]
    public async Task A_task_for_a_broker_is_queued_only_after_the_commit()
    {
        foreach (bool commits in (bool[])[false, true])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await PostAsync(transaction, "work", "task", OK, $"{Id}-{commits}");
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the task is queued", () => Logged($"queued {Id}-True") == 1);
        Assert.Equal(0, Logged($"queued {Id}-False"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_in_an_asynchronous_stream_belongs_to_the_transaction(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        Assert.Equal("written late", await PostAsync(transaction, "astream", "nothing"));
        await EndAsync(transaction, commits);

        await (commits ? AssertRowsAsync("ID", "ID") : AssertRowsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_that_begins_after_the_response_waits_for_the_outcome(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "late", "nothing");
        await UntilAsync("the work begins", () => Logged($"begins {Id}") == 1);
        await AssertRowsAsync();
        await EndAsync(transaction, commits);

        await UntilAsync("the work ends", () => Logged($"{(commits ? "written" : "refused")} {Id}") == 1);
        await AssertRowsAsync(orders: commits ? "ID" : "");
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        return [Prerequisites.Find(CurrentPython), "django_asgi_app.py"];
    }
}
