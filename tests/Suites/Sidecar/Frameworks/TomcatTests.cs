using System.Net;
using static Ccr.Sidecar.Tests.Java.JavaProgram;
using static System.Net.HttpStatusCode;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>The jar without Spring, and with jakarta.servlet.</summary>
[Trait("Category", "Long")]
[Needs($"{Tools} {Jars}/tomcat10-embed-core.jar {Jars}/tomcat10-annotations-api.jar")]
public sealed class TomcatTests(Stage stage) : StageTest(stage)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_work_the_hook_and_the_listener_follow_the_outcome(bool commits)
    {
        await Stage.StartProgramAsync();
        string ended = commits ? "ended COMMITTED" : "ended FAILED";
        int before = Stage.Log.AsSpan().Count(ended);
        using ProgramTransaction transaction = await BeginJoinedAsync();
        await PostAsync(transaction, "write");
        Assert.Empty(await RowsAsync());
        Assert.DoesNotContain($"committed {Id}", Stage.Log);
        await EndAsync(transaction, commits);

        await UntilAsync(
            "the listener and the hook run",
            () => Stage.Log.AsSpan().Count(ended) == before + 1 && Stage.Log.Contains($"committed {Id}") == commits);
        Assert.Equal(commits ? [Id] : [], await RowsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_after_the_response_happens_only_after_a_commit(bool commits)
    {
        using ProgramTransaction transaction = await BeginJoinedAsync();
        await PostAsync(transaction, "late");
        await EndAsync(transaction, commits);

        await UntilAsync("the handler ends", () => Stage.Log.Contains($"{(commits ? "committed" : "refused")} {Id}"));
        Assert.Equal(commits ? [Id, $"{Id}-late"] : [], await RowsAsync());
    }

    [Fact]
    public async Task Only_a_request_without_a_token_may_be_asynchronous()
    {
        using ProgramTransaction transaction = await BeginJoinedAsync();
        await PostAsync(null, "async");

        Assert.Contains("Use a synchronous handler", await PostAsync(transaction, "async", InternalServerError));
    }

    [Fact]
    public async Task A_write_of_a_program_that_has_joined_no_pool_is_reported_as_unknown()
    {
        await Stage.StartProgramAsync();
        using ProgramTransaction transaction = await BeginAsync();
        await PostAsync(transaction, "write", BadGateway);

        Assert.Equal(ControlReply.Unknown, (await transaction.SendAsync("commit")).State);
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder) =>
    [
        .. await CompileAsync(folder, [.. Jdbc, "tomcat10-embed-core", "tomcat10-annotations-api"], "TomcatApp.java"),
        "TomcatApp",
    ];

    private async Task<ProgramTransaction> BeginJoinedAsync()
    {
        await PostAsync(null, "join");
        return await BeginAsync();
    }

    private Task<string> PostAsync(ProgramTransaction? transaction, string path, HttpStatusCode expected = OK) =>
        SendAsync(transaction, new(HttpMethod.Post, $"{path}?id={Id}"), expected);

    private Task<string[]> RowsAsync() => Stage.Servers.IdsAsync("orders", Id);
}
