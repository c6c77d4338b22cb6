using Ccr.Sidecar.Tests.Support;
using static System.Net.HttpStatusCode;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The npm package, with Express, fetch and one ORM.</summary>
public abstract class ExpressTest(Stage stage, string orm) : FrameworkTest(stage)
{
    /// <summary>A pool has three connections, which the late work must leave to the further requests.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_after_the_response_waits_for_the_outcome(bool commits)
    {
        string[] ids = [.. Enumerable.Range(1, 4).Select(at => $"{Id}-{at}")];
        using ProgramTransaction transaction = await BeginAsync();
        foreach (string id in ids)
        {
            await PostAsync(transaction, "late", "write", OK, id);
        }

        await PostAsync(transaction, "work", "write");
        await AssertRowsAsync();
        await EndAsync(transaction, commits);

        await UntilAsync("the work ends", () => ids.All(id => Logged($"{(commits ? "done" : "refused")} {id}") == 1));
        string rows = commits ? "ID ID-1 ID-2 ID-3 ID-4" : "";
        await AssertRowsAsync(rows, rows);
        Assert.Equal(1, Logged($"{transaction.Reply.Id} has ended: {transaction.Reply.State}"));
    }

    /// <summary>The first step leaves a transaction of the ORM open, and the second an inner call of run.</summary>
    [Theory]
    [InlineData("begun", true, "ID-own", "ID ID-hook")]
    [InlineData("begun", false, "", "")]
    [InlineData("part", true, "ID", "ID")]
    [InlineData("part", false, "", "")]
    public async Task Work_that_has_begun_finishes_in_the_transaction(
        string step, bool commits, string orders, string stock)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", step);
        await PostAsync(transaction, "work", "seen");
        await EndAsync(transaction, commits);

        await UntilAsync("the hook runs", () => step == "part" || !commits || Logged($"committed {Id}") == 1);
        await AssertRowsAsync(orders, stock);
    }

    [Fact]
    public async Task A_timer_that_all_requests_share_outlives_a_rollback_of_the_first()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "timer");
        await PostAsync(null, "work", "batched", OK, $"{Id}-1");
        await EndAsync(transaction, commits: false);
        await PostAsync(null, "work", "batched", OK, $"{Id}-2");

        await Until.TrueAsync(async () => (await Stage.Servers.IdsAsync("orders", Id)).Length == 2, "the timer writes");
    }

    [Fact]
    public async Task A_later_request_that_is_undone_drops_only_its_own_hooks()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "write");
        await PostAsync(transaction, "work", "hooked", Conflict, $"{Id}-refused");
        await PostAsync(transaction, "work", "hooked");
        await EndAsync(transaction, commits: true);

        await UntilAsync("the hook runs", () => Logged($"committed {Id}") == 1);
        await AssertRowsAsync("ID ID-own", "ID ID-hook");
    }

    [Fact]
    public async Task A_call_of_node_http_is_in_the_transaction()
    {
        Assert.Equal("failed", await PostAsync(null, "run", "http,fail", OK, $"{Id}-undone"));
        Assert.Equal("committed", await PostAsync(null, "run", "http"));

        Assert.Equal([Id], await Stage.Servers.IdsAsync("accounts", Id));
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await NodePackage.InstallWithLibrariesAsync(folder, orm is "prisma" or "drizzle" ? "node" : "");
        if (orm == "prisma")
        {
            await NodePackage.GeneratePrismaClientAsync(folder);
        }

        return [Prerequisites.Find("node"), "express-app.mjs", orm];
    }
}

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressPgTests(Stage stage) : ExpressTest(stage, "pg");

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressKnexTests(Stage stage) : ExpressTest(stage, "knex");

[Trait("Category", "Integration")]
[Needs("node npm")]
public sealed class ExpressSequelizeTests(Stage stage) : ExpressTest(stage, "sequelize")
{
    protected override int RollbackHooks => 0;
}

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressTypeOrmTests(Stage stage) : ExpressTest(stage, "typeorm");

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressPrismaTests(Stage stage) : ExpressTest(stage, "prisma");

[Trait("Category", "Long")]
[Needs("node npm")]
public sealed class ExpressDrizzleTests(Stage stage) : ExpressTest(stage, "drizzle");

/// <summary>A user's copy of the file from release 0.7.0 stands in for the package.</summary>
[Trait("Category", "Long")]
[Needs("node npm git")]
public sealed class ReleasedExpressTests(Stage stage) : FrameworkTest(stage)
{
    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await NodePackage.InstallWithLibrariesAsync(folder);
        ProcessResult copy = await TestProcess.RunAsync(
            "git", "-C", ThisBuild.RepositoryRoot, "show", "045b0823:samples/languages/frameworks/ccr-express.cjs");
        await File.WriteAllTextAsync(folder.PathOf("node_modules/ccr-client/index.cjs"), copy.Output);
        return [Prerequisites.Find("node"), "express-app.mjs", "typeorm"];
    }
}
