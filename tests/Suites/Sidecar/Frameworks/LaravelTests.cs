using System.Net;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The Composer package, with Eloquent, queues and the Http facade.</summary>
[Trait("Category", "Long")]
[Needs(DebianRoot.Programs)]
public sealed class LaravelTests(Stage stage) : DebianFrameworkTest(stage)
{
    private const string Jobs = """
        CREATE TABLE IF NOT EXISTS jobs (
            id serial, queue text, payload text, attempts int, reserved_at int, available_at int, created_at int)
        """;

    protected override int RollbackHooks => 0;

    protected override string JobRows => "jobs WHERE payload";

    protected override int TableJobs => 2;

    protected override string JobWord => "queued";

    [Fact]
    public async Task The_hook_for_the_end_gets_each_outcome_of_a_caller_and_of_a_service()
    {
        await PostAsync(null, "run", "watched,careless");
        foreach (bool commits in (bool[])[true, false])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await PostAsync(transaction, "work", "watched");
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the hook runs", () => Logged($"ended {Id} failed") == 1);
        Assert.Equal((1, 1), (Logged($"ended {Id} unknown"), Logged($"ended {Id} committed")));
    }

    [Fact]
    public async Task A_request_whose_workers_wait_for_its_own_transaction_fails_with_that_reason()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "hooked");
        Assert.Contains(
            "pm.max_children", await PostAsync(transaction, "work", "write", HttpStatusCode.InternalServerError));

        ControlReply reply = await transaction.SendAsync("commit");
        Assert.Equal(ControlReply.Failed, reply.State);
        Assert.Contains("pm.max_children", reply.Error);
        await PostAsync(null, "work", "write", id: $"{Id}-next");
        await AssertRowsAsync("ID-next", "ID-next");
    }

    [Fact]
    public async Task A_handler_that_exits_keeps_its_hooks()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "hooked,exit");
        await EndAsync(transaction, commits: true);

        await UntilAsync("the hook runs", () => Logged($"committed {Id}") == 1);
    }

    [Fact]
    public async Task A_driver_that_cannot_join_stops_the_start()
    {
        string output = await DebianRoot.RunAsync(Stage, """
            mkdir other && cp -R archives composer.json laravel_app.php other && cd other
            mkdir -p bootstrap/cache driver
            echo '{"name": "amphp/postgres", "version": "2.0.0"}' >driver/composer.json
            composer config repositories.driver path driver
            composer require --no-interaction --no-audit amphp/postgres
            php laravel_app.php 2>&1 || true
            """);

        Assert.Contains("cannot join the connections of amphp/postgres", output);
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await Stage.Servers.First.ExecuteAsync(Jobs, "orders");
        await DebianRoot.InstallComposerPackageAsync(Stage);
        return DebianRoot.Laravel(Stage);
    }
}
