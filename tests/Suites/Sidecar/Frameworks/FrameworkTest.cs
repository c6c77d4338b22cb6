using System.Net;
using static System.Net.HttpStatusCode;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>What each package of src/Packages does. Each framework has the same application, in apps.</summary>
/// <remarks>
/// The path "work" does the steps of its parameter "do". "run" does them in a transaction of its own, between the
/// ordinary rows ID-before and ID-after. "stream" does them after the handler's start, and middleware answers "early".
/// The step "write" inserts ID into both databases. "hooked" inserts ID-own in a transaction of the framework. Its
/// hooks insert ID-hook, and log "committed ID" or "undone ID". "undone" does that, and rolls it back.
/// </remarks>
public abstract class FrameworkTest(Stage stage) : StageTest(stage)
{
    private const string AllSteps = "write,undone,hooked,call";

    /// <summary>How many hooks of the step "hooked" log a commit.</summary>
    protected virtual int CommitHooks => 1;

    protected virtual int RollbackHooks => 1;

    [Fact]
    public async Task A_caller_commits_and_then_runs_its_hooks()
    {
        Assert.Equal("committed", await PostAsync(null, "run", AllSteps));

        await AssertHooksAsync(Id, commits: 1, rollbacks: 0);
        await AssertRowsAsync(orders: "ID ID-after ID-before ID-own", stock: "ID ID-hook", accounts: "ID");
    }

    [Fact]
    public async Task A_caller_rolls_back_all_but_its_ordinary_work()
    {
        Assert.Equal("failed", await PostAsync(null, "run", $"{AllSteps},fail"));

        await AssertHooksAsync(Id, commits: 0, rollbacks: 1);
        await AssertRowsAsync(orders: "ID-after ID-before");
    }

    [Fact]
    public async Task A_caller_runs_the_commit_hooks_of_only_its_last_attempt()
    {
        Assert.Equal("committed", await PostAsync(null, "run", $"{AllSteps},conflict"));

        await AssertHooksAsync(Id, commits: 1, rollbacks: 1);
        await AssertRowsAsync(orders: "ID ID-after ID-before ID-own", stock: "ID ID-hook", accounts: "ID");
    }

    [Fact]
    public async Task A_caller_runs_no_hook_after_an_unknown_outcome_and_logs_it()
    {
        int before = Stage.Log.AsSpan().Count(" is unknown");
        Assert.Equal("unknown", await PostAsync(null, "run", "hooked,careless"));

        await UntilAsync("the log says so", () => Stage.Log.AsSpan().Count(" is unknown") > before);
        await AssertHooksAsync(Id, commits: 0, rollbacks: 0);
    }

    [Fact]
    public async Task A_database_past_the_sidecar_takes_only_ordinary_work()
    {
        await PostAsync(null, "work", "direct", OK, $"{Id}-1");
        Assert.Equal("failed", await PostAsync(null, "run", "direct"));
        await PostAsync(null, "work", "direct", OK, $"{Id}-2");
        await AssertRowsAsync(orders: "ID-1 ID-2 ID-after ID-before");

        // The refused connection must not stay in the way of its thread.
        for (int at = 0; at < 6; at++)
        {
            Assert.Equal("committed", await PostAsync(null, "run", "write", OK, $"{Id}-later{at}"));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_service_holds_its_work_and_its_hooks_until_the_outcome(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", AllSteps);
        await AssertHooksAsync(Id, commits: 0, rollbacks: 0);
        await AssertRowsAsync();
        await EndAsync(transaction, commits);

        await AssertHooksAsync(Id, commits ? 1 : 0, commits ? 0 : 1);
        await (commits ? AssertRowsAsync("ID ID-own", "ID ID-hook", "ID") : AssertRowsAsync());
    }

    [Fact]
    public async Task A_4xx_undoes_its_request_and_drops_only_its_hooks()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "write,hooked", UnprocessableEntity, $"{Id}-refused");
        await PostAsync(transaction, "work", "hooked");
        await EndAsync(transaction, commits: true);

        await AssertHooksAsync(Id, commits: 1, rollbacks: 0);
        await AssertHooksAsync($"{Id}-refused", commits: 0, rollbacks: 1);
        await AssertRowsAsync(orders: "ID-own", stock: "ID-hook");
    }

    [Fact]
    public async Task A_conflict_in_a_service_makes_its_caller_retry()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "write,hooked,conflict", InternalServerError);
        Assert.Equal("open", (await transaction.SendAsync("rollback")).State);
        await PostAsync(transaction, "work", "write,hooked,conflict");
        await EndAsync(transaction, commits: true);

        await AssertHooksAsync(Id, commits: 1, rollbacks: 1);
        await AssertRowsAsync(orders: "ID ID-own", stock: "ID ID-hook");
    }

    [Fact]
    public async Task Run_in_a_service_is_a_part_of_the_caller_s_transaction()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "run", "write");
        await EndAsync(transaction, commits: false);

        await AssertRowsAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_in_a_stream_belongs_to_the_transaction(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "stream", "write");
        await EndAsync(transaction, commits);

        await (commits ? AssertRowsAsync("ID", "ID") : AssertRowsAsync());
    }

    [Fact]
    public async Task A_handler_gets_the_isolation_level_of_its_first_transaction()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "strict");
        await EndAsync(transaction, commits: true);

        await AssertRowsAsync(orders: "ID-serializable");
    }

    [Fact]
    public async Task A_redirect_from_middleware_commits()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "early", "write", Found);
        await EndAsync(transaction, commits: true);
    }

    [Fact]
    public async Task Without_a_transaction_work_hooks_and_calls_are_ordinary()
    {
        await PostAsync(null, "work", $"{AllSteps},fail", InternalServerError);

        await AssertHooksAsync(Id, commits: 1, rollbacks: 0);
        await AssertRowsAsync(orders: "ID ID-own", stock: "ID ID-hook", accounts: "ID");
    }

    [Fact]
    public async Task Commits_rollbacks_and_ordinary_work_share_a_pool()
    {
        await Parallel.ForAsync(0, 30, new ParallelOptions { MaxDegreeOfParallelism = 5 }, async (at, _) =>
        {
            using ProgramTransaction? transaction = at % 3 == 0 ? null : await BeginAsync();
            await PostAsync(transaction, "work", "write", OK, $"{Id}-{at:00}");
            await (transaction is null ? Task.CompletedTask : EndAsync(transaction, commits: at % 3 == 1));
        });

        string kept = string.Join(' ', Enumerable.Range(0, 30).Where(at => at % 3 != 2).Select(at => $"ID-{at:00}"));
        await AssertRowsAsync(kept, kept);
    }

    [Fact]
    public async Task A_redirect_does_not_take_the_token_to_another_host()
    {
        Assert.Equal("committed", await PostAsync(null, "run", "away"));

        Assert.Equal((Id, null), Assert.Single(Stage.Elsewhere, request => request.Id == Id));
    }

    [Fact]
    public async Task A_header_that_is_no_token_reaches_no_database()
    {
        HttpRequestMessage request = Request("work", "write", OK, Id);
        request.Headers.Add("ccr-transaction", "it's none");
        await SendAsync(null, request, BadRequest);

        await AssertRowsAsync();
    }

    [Fact]
    public async Task After_an_unknown_outcome_no_hook_runs_and_the_log_says_so()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "hooked");
        await Stage.Sidecar.KillAsync();
        try
        {
            await UntilAsync("the log has the ID", () => Stage.Log.Contains($"{transaction.Reply.Id} is unknown"));
            await AssertHooksAsync(Id, commits: 0, rollbacks: 0);
        }
        finally
        {
            await Stage.RestartSidecarAsync();
        }
    }

    protected static HttpRequestMessage Request(string path, string steps, HttpStatusCode status, string id) =>
        new(HttpMethod.Post, $"{path}?id={id}&do={steps}&status={(int)status}");

    /// <summary>For the frameworks whose connections can open again.</summary>
    protected async Task AssertReconnectionJoinsAsync()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "reconnect,write");
        await AssertRowsAsync();
        await EndAsync(transaction, commits: true);

        await AssertRowsAsync("ID", "ID");
    }

    protected int Logged(string line) => Stage.Log.Split('\n').Count(one => one == line);

    /// <summary>Each argument lists this test's committed rows, with "ID" for their prefix.</summary>
    protected async Task AssertRowsAsync(string orders = "", string stock = "", string accounts = "")
    {
        async Task<string> RowsAsync(string database) =>
            string.Join(' ', await Stage.Servers.IdsAsync(database, Id)).Replace(Id, "ID");

        Assert.Equal(
            (orders, stock, accounts),
            (await RowsAsync("orders"), await RowsAsync("stock"), await RowsAsync("accounts")));
    }

    private protected Task<string> PostAsync(
        ProgramTransaction? transaction, string path, string steps, HttpStatusCode status = OK, string? id = null) =>
        SendAsync(transaction, Request(path, steps, status, id ?? Id), status);

    private async Task AssertHooksAsync(string id, int commits, int rollbacks)
    {
        (commits, rollbacks) = (commits * CommitHooks, rollbacks * RollbackHooks);
        await UntilAsync(
            "the hooks run", () => Logged($"committed {id}") >= commits && Logged($"undone {id}") >= rollbacks);
        Assert.Equal(
            (commits, rollbacks, 0),
            (Logged($"committed {id}"), Logged($"undone {id}"), Logged($"committed {id}-undone")));
    }
}
