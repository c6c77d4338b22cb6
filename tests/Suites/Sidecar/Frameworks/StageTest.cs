using System.Net;
using Ccr.Sidecar.Tests.Services;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>A test whose application runs on the stage.</summary>
[Collection(nameof(Stage))]
public abstract class StageTest(Stage stage) : IAsyncLifetime
{
    protected Stage Stage => stage;

    /// <summary>A prefix for the rows of this test.</summary>
    protected string Id { get; } = Guid.NewGuid().ToString("N")[..12];

    public async ValueTask InitializeAsync() => await stage.UseAsync(GetType().Name, PrepareAsync);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Returns the command that starts the application.</summary>
    protected abstract Task<string[]> PrepareAsync(ClientFolder folder);

    protected Task UntilAsync(string what, Func<bool> condition) =>
        Until.TrueAsync(() => Task.FromResult(condition()), () => $"{what}.\n{stage.Log}", Wait.Limit);

    private protected Task<ProgramTransaction> BeginAsync() =>
        ProgramTransaction.BeginAsync(stage.Caller, """{"version":1,"retries":1}""");

    /// <summary>Sends a request in the transaction, or without one to the application's own port.</summary>
    private protected async Task<string> SendAsync(
        ProgramTransaction? transaction, HttpRequestMessage request, HttpStatusCode expected)
    {
        using HttpRequestMessage owned = request;
        string root = transaction is null ? $"{stage.Port}" : $"{stage.Caller.CallsPort}/app";
        request.RequestUri = new Uri($"http://127.0.0.1:{root}/{request.RequestUri}");
        if (transaction is not null)
        {
            request.Headers.Add("ccr-transaction", transaction.Reply.Token);
        }

        using HttpResponseMessage response = await SidecarApp.Http.SendAsync(request);
        string body = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == expected, $"{response.StatusCode}: {body}\n{stage.Log}");
        return body;
    }

    private protected static async Task EndAsync(ProgramTransaction transaction, bool commits)
    {
        ControlReply reply = await transaction.SendAsync(commits ? "commit" : "rollback");
        Assert.True(reply.State == (commits ? ControlReply.Committed : ControlReply.Failed), $"{reply}");
    }
}
