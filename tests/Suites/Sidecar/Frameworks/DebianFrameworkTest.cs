namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>What the gem and the Composer package have in common beyond <see cref="FrameworkTest"/>.</summary>
public abstract class DebianFrameworkTest(Stage stage) : FrameworkTest(stage)
{
    /// <summary>The job table's column with a job's arguments, as "TABLE WHERE COLUMN".</summary>
    protected abstract string JobRows { get; }

    /// <summary>How many jobs the step "table" leaves.</summary>
    protected abstract int TableJobs { get; }

    /// <summary>The first word of the line that a job outside the database logs.</summary>
    protected abstract string JobWord { get; }

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_job_in_a_table_ends_with_the_transaction_although_the_service_has_died(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "table");
        Stage.KillProgram();
        await EndAsync(transaction, commits);
        await Stage.StartProgramAsync();

        Assert.Equal(
            $"{(commits ? TableJobs : 0)}",
            await Stage.Servers.First.ScalarAsync($"SELECT count(*) FROM {JobRows} LIKE '%{Id}%'", "orders"));
    }

    [Fact]
    public Task A_job_from_outside_a_hook_waits_for_the_commit() => AssertJobWaitsAsync("job");

    [Fact]
    public async Task The_lock_of_a_unique_job_does_not_drop_the_retry_s_job()
    {
        Assert.Equal("committed", await PostAsync(null, "run", "unique,conflict"));

        await UntilAsync("the job is queued", () => Logged($"{JobWord} {Id}") == 1);
    }

    [Fact]
    public async Task A_handled_duplicate_key_does_not_fail_the_transaction()
    {
        Assert.Equal("committed", await PostAsync(null, "run", "duplicate"));

        await AssertRowsAsync(orders: "ID ID-after ID-before ID-next");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connections_that_the_framework_does_not_know_join_too(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "drivers");
        await AssertRowsAsync();
        await EndAsync(transaction, commits);

        await (commits ? AssertRowsAsync("ID", "ID") : AssertRowsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_after_the_response_waits_for_the_outcome(bool commits)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "late", "write");
        await File.WriteAllTextAsync(Stage.Folder.PathOf(Id), "");
        await UntilAsync("the work begins", () => Logged($"begun {Id}") == 1);
        await AssertRowsAsync();
        await EndAsync(transaction, commits);

        await UntilAsync("the work ends", () => Logged($"{(commits ? "written" : "refused")} {Id}") == 1);
        await (commits ? AssertRowsAsync("ID", "ID") : AssertRowsAsync());
    }

    protected async Task AssertJobWaitsAsync(string step)
    {
        foreach ((string id, bool commits) in ((string, bool)[])[($"{Id}-dropped", false), (Id, true)])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await PostAsync(transaction, "work", step, id: id);
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the job is queued", () => Logged($"{JobWord} {Id}") == 1);
        Assert.Equal(0, Logged($"{JobWord} {Id}-dropped"));
    }
}
