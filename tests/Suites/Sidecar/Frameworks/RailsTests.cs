using static System.Net.HttpStatusCode;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The gem, with Active Record, Active Job, Sequel, Net::HTTP and Puma.</summary>
[Trait("Category", "Long")]
[Needs(DebianRoot.Programs)]
public sealed class RailsTests(Stage stage) : DebianFrameworkTest(stage)
{
    protected override int CommitHooks => 2;

    protected override string JobRows => "delayed_jobs WHERE handler";

    protected override int TableJobs => 3;

    protected override string JobWord => "committed";

    [Fact]
    public async Task A_retry_saves_a_record_again_and_reads_nothing_from_the_query_cache()
    {
        Assert.Equal("committed", await PostAsync(null, "run", "save,save,conflict"));

        await AssertRowsAsync(orders: "ID ID-after ID-before");
    }

    [Fact]
    public Task Jobs_of_perform_all_later_wait_for_the_commit() => AssertJobWaitsAsync("bulk");

    [Theory]
    [InlineData("blocks", true)]
    [InlineData("blocks", false)]
    [InlineData("drivers", true)]
    [InlineData("drivers", false)]
    public async Task The_blocks_of_a_transaction_of_Rails_or_Sequel_get_the_real_outcome(string step, bool commits)
    {
        await PostAsync(null, "run", commits ? step : $"{step},fail");

        await UntilAsync("a block runs", () => Logged($"committed {Id}") + Logged($"undone {Id}") > 0);
        Assert.Equal(commits ? (1, 0) : (0, 1), (Logged($"committed {Id}"), Logged($"undone {Id}")));
    }

    [Fact]
    public async Task A_callback_sees_its_record_and_its_request_as_they_were()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "work", "rename");
        await EndAsync(transaction, commits: true);

        await UntilAsync("the callbacks run", () => Logged($"saved {Id}-second by ann in Tokyo") > 0);
        Assert.Equal(1, Logged($"saved {Id}-first by ann in Tokyo"));
    }

    [Fact]
    public async Task A_callback_can_read_an_upload_after_the_response()
    {
        using ProgramTransaction transaction = await BeginAsync();
        HttpRequestMessage request = Request("work", "upload", OK, Id);
        request.Content = new MultipartFormDataContent { { new StringContent(Id), "file", "order.txt" } };
        await SendAsync(transaction, request, OK);
        await EndAsync(transaction, commits: true);

        await UntilAsync("the callback reads the file", () => Logged($"uploaded {Id}") == 1);
    }

    [Theory]
    [InlineData("work")]
    [InlineData("live")]
    public async Task The_threads_of_a_request_work_in_its_transaction_and_in_no_other(string path)
    {
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, path, "threads");
        await PostAsync(null, path, "threads", OK, $"{Id}-ordinary");
        await EndAsync(transaction, commits: false);

        await AssertRowsAsync("ID-ordinary", "ID-ordinary");
    }

    [Fact]
    public async Task A_connection_that_a_request_has_given_back_takes_no_other_work_into_its_transaction()
    {
        using ProgramTransaction transaction = await BeginAsync();
        Task request = PostAsync(transaction, "work", "write,pause");
        await UntilAsync("the request pauses", () => Logged($"paused {Id}") == 1);
        await PostAsync(null, "work", "write", OK, $"{Id}-ordinary");
        await File.WriteAllTextAsync(Stage.Folder.PathOf(Id), "");
        await request;
        await EndAsync(transaction, commits: false);

        await AssertRowsAsync("ID-ordinary", "ID-ordinary");
    }

    [Fact]
    public async Task A_return_from_the_block_commits()
    {
        Assert.Equal("left", await PostAsync(null, "leave", "write,conflict"));
        await AssertRowsAsync("ID", "ID");
        Assert.Equal("unknown", await PostAsync(null, "leave", "careless"));
    }

    [Fact]
    public async Task The_hook_for_the_end_gets_each_outcome_of_a_caller_and_of_a_service()
    {
        await Stage.StartProgramAsync();
        int start = Stage.Log.Length;
        string[] Ends() => [.. Stage.Log[start..].Split('\n').Where(line => line.Split(' ') is ["ended", _])];
        await PostAsync(null, "run", "conflict");
        await PostAsync(null, "run", "careless", OK, $"{Id}-2");
        await PostAsync(null, "work", "write");
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "early", "", Found);
        await EndAsync(transaction, commits: true);

        await UntilAsync("the hook runs", () => Ends().Length >= 4);
        Assert.Equal(["ended failed", "ended committed", "ended unknown", "ended committed"], Ends());
    }

    [Theory]
    [InlineData("ActiveRecord::Transaction.remove_method(:after_rollback)", "after_rollback")]
    [InlineData("module PostgresPR; end", "postgres-pr")]
    public async Task A_missing_member_or_a_driver_that_cannot_join_stops_the_start(string change, string named)
    {
        string output = await DebianRoot.RunAsync(Stage, $$"""
            RAILS_ENV=production ruby -r active_record -r rack -e '{{change}}
              begin; Rack::Builder.parse_file("rails_app.ru"); rescue Ccr::Error => e; puts e.message; end'
            """);

        Assert.Contains(named, output);
    }

    [Fact]
    public Task The_signatures_are_valid() =>
        DebianRoot.RunAsync(Stage, "rbs3.3 -r ccr-client validate --silent && rbs3.3 -r ccr-client methods Ccr::Error");

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await DebianRoot.InstallGemAsync(Stage);
        return DebianRoot.Puma(Stage, "-t", "3:3", "rails_app.ru");
    }
}
