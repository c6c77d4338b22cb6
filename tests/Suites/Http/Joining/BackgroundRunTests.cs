using System.Transactions;
using Dapper;

namespace Ccr.Http.Tests;

/// <summary>A RunAsync that nobody awaits commits whole or not at all. The joining table has the usual cases.</summary>
public sealed class BackgroundRunTests(World world, ITestOutputHelper output) : JoiningTest(world, output)
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_commit_that_waits_too_long_rolls_back_and_names_the_task()
    {
        TaskCompletionSource release = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<Task> commits = [], runs = [];
        foreach (string place in (string[])["RunAsync", "scope", "entered", "message", "HTTP", "gRPC+Run"])
        {
            TaskCompletionSource hasWritten = new(TaskCreationOptions.RunContinuationsAsynchronously);
            commits.Add(Task.Run(() => Places[place](() => StartTransferAsync(runs, hasWritten, release), () => { })));
            await hasWritten.Task;
        }

        Exception?[] errors =
            await Task.WhenAll(commits.Select(commit => Record.ExceptionAsync(() => commit).AsTask()));
        release.SetResult();

        // A failed gRPC call does not carry the message of its handler's exception.
        Assert.All(errors[..^1], error => Assert.Contains($"{nameof(StartTransferAsync)} was not awaited", $"{error}"));
        Assert.NotNull(errors[^1]);
        Assert.All(await Task.WhenAll(runs.Select(run => Record.ExceptionAsync(() => run).AsTask())), Assert.NotNull);
        Assert.Equal("0", await AskAsync(Middle, "SELECT count(*) FROM t"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_worker_that_starts_in_a_transaction_does_all_its_jobs()
    {
        foreach (Place place in Places.Values)
        {
            int row = NewRow();
            Task worker = Task.CompletedTask;
            TaskCompletionSource hasCommitted = new(TaskCreationOptions.RunContinuationsAsynchronously);

            await place(() => Task.FromResult(worker = WorkAsync(row, hasCommitted.Task)), () => { });
            hasCommitted.SetResult();

            await worker;
            Assert.Equal(2, await CountAsync(Middle, row));
        }

        Assert.DoesNotContain(Log.Records, one => one.GetStructuredStateValue("OutsideTransaction") is not null);
    }

    private Task StartTransferAsync(List<Task> runs, TaskCompletionSource hasWritten, TaskCompletionSource release)
    {
        TaskCompletionSource isListed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        runs.Add(Ccr.RunAsync(async _ =>
        {
            await isListed.Task;
            await InsertAsync(Ccr, 1);
            hasWritten.SetResult();
            await release.Task;
            await InsertAsync(Ccr, 2);
        }));
        isListed.SetResult();
        return hasWritten.Task;
    }

    /// <summary>The first job joins the transaction, and outlives its work.</summary>
    private async Task WorkAsync(int row, Task commit)
    {
        await Ccr.RunAsync(async cancel =>
        {
            await (await Ccr.OpenAsync("own", cancel)).ExecuteAsync("SELECT pg_sleep(0.03)");
            await InsertAsync(Ccr, row);
        });
        await commit;
        Assert.Null(Transaction.Current);
        await Ccr.RunAsync(_ => InsertAsync(Ccr, row));
    }
}
