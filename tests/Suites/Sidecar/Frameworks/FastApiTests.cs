using static System.Net.HttpStatusCode;
using static Ccr.Sidecar.Tests.ClientFolder;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>FastAPI with SQLAlchemy on asyncpg and psycopg, and with httpx.</summary>
[Trait("Category", "Long")]
[Needs($"{CurrentPython} {Wheel}")]
public sealed class FastApiTests(Stage stage) : FrameworkTest(stage)
{
    protected override int RollbackHooks => 0;

    [Fact]
    public async Task A_dependency_commits_in_the_transaction_and_a_background_task_runs_after_it()
    {
        foreach ((string id, bool commits) in ((string, bool)[])[($"{Id}-undone", false), (Id, true)])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await PostAsync(transaction, "unit", "nothing", OK, id);
            await AssertRowsAsync();
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the task runs", () => Logged($"committed {Id}") == 1);
        await AssertRowsAsync(orders: "ID ID-task", stock: "ID-hook");
    }

    [Fact]
    public async Task A_dependency_whose_commit_fails_after_the_response_fails_the_request()
    {
        await Stage.Servers.First.ExecuteAsync($"INSERT INTO ledger VALUES ('{Id}')", "orders");
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "unit", "nothing", InternalServerError);

        Assert.Equal(ControlReply.Failed, (await transaction.SendAsync("commit")).State);
    }

    [Fact]
    public async Task A_session_may_close_after_the_response_and_the_listener_hears_of_the_commit()
    {
        int before = Logged("ended committed");
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "refresh", "nothing");
        await EndAsync(transaction, commits: true);

        await AssertRowsAsync(orders: "ID");
        await UntilAsync("the listener is called", () => Logged("ended committed") > before);
    }

    [Fact]
    public async Task An_endless_stream_ends_with_its_transaction()
    {
        using ProgramTransaction transaction = await BeginAsync();
        Task stream = PostAsync(transaction, "endless", "nothing");
        await UntilAsync("the stream starts", () => Logged($"started {Id}") == 1);
        transaction.Dispose();

        await UntilAsync("the stream stops", () => Logged($"stopped {Id}") == 1);
        Assert.NotNull(await Record.ExceptionAsync(() => stream));
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await folder.InstallWheelAsync();
        return [Prerequisites.Find(CurrentPython), "fastapi_app.py"];
    }
}
