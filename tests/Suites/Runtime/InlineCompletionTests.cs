using Ccr.Common.Utilities;

namespace Ccr.Runtime.Tests;

/// <summary>A program whose code runs on the thread that polls all of its sockets.</summary>
[Trait("Category", "Long")]
public sealed class InlineCompletionTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_starts_commits_and_recovers(bool isMariaDb)
    {
        Db[] databases = [await DatabaseAsync("orders", isMariaDb), await DatabaseAsync("stock")];
        await using (Worker first = await StartInlineAsync([.. SettingsOf(databases), InLog], AfterDecision))
        {
            first.Write(1, databases);
            await first.ExitCodeAsync();
            await PreparedAsync(databases);
        }

        await using Worker second = await StartInlineAsync(SettingsOf(databases));
        await second.WarmUpAsync(databases);
        await Until.TrueAsync(
            async () => await databases[0].HasAsync(1) && await databases[1].HasAsync(1), "recovery commits", 60_000);
        second.Write(2, databases[0]);
        await second.AnswerAsync();
        Assert.True(await databases[0].HasAsync(2));

        second.CloseInput();
        Assert.Equal(0, await second.ExitCodeAsync());
    }

    [Fact]
    public async Task On_the_thread_of_the_sockets_a_scope_is_rejected_and_RunAsync_commits()
    {
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using Worker worker = await StartInlineAsync([.. SettingsOf(databases), "Replica=socket"]);

        worker.Write(1, databases);

        Assert.Contains(SocketThread.Setting, await worker.AnswerAsync(), StringComparison.Ordinal);
        Assert.Equal("committed", await worker.AnswerAsync());
        Assert.Equal(0, await worker.ExitCodeAsync());
        await AssertEndedAsync(1, isThere: false, databases);
        await AssertEndedAsync(2, isThere: true, databases);
    }

    /// <summary>With one such thread, every call that blocks it fails.</summary>
    private static Task<Worker> StartInlineAsync(string[] settings, string failpoint = "") => Worker.StartAsync(
        settings, (SocketThread.Setting, "1"), ("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", "1"),
        ("CCR_FAILPOINT", failpoint));
}
