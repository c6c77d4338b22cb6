using static System.Net.HttpStatusCode;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>ccr_rails.rb, with Active Record, Active Job, Net::HTTP and Puma.</summary>
[Trait("Category", "Long")]
[Needs("puma /usr/share/doc/ruby-rails/copyright /usr/share/doc/ruby-pg/copyright")]
public sealed class RailsTests(Stage stage) : FrameworkTest(stage)
{
    protected override int CommitHooks => 2;

    [Fact]
    public async Task A_retry_saves_a_record_again_and_reads_nothing_from_the_query_cache()
    {
        Assert.Equal("committed", await PostAsync(null, "run", "save,save,conflict"));

        await AssertRowsAsync(orders: "ID ID-after ID-before");
    }

    [Fact]
    public async Task A_job_from_outside_a_callback_waits_for_the_commit()
    {
        foreach ((string id, bool commits) in ((string, bool)[])[($"{Id}-dropped", false), (Id, true)])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await PostAsync(transaction, "work", "job", OK, id);
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the job runs", () => Logged($"committed {Id}") == 1);
        await AssertRowsAsync(stock: "ID-hook");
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

    [Fact]
    public Task A_connection_that_opens_again_joins_again() => AssertReconnectionJoinsAsync();

    protected override Task<string[]> PrepareAsync(ClientFolder folder) => Task.FromResult<string[]>(
        ["puma", "-e", "production", "-t", "3:3", "-b", $"tcp://127.0.0.1:{Stage.Port}", "rails_app.ru"]);
}
