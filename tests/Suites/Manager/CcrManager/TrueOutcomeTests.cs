using Ccr.Ccrctl;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>What a program and an operator see of a damaged or lost participant, with real managers.</summary>
[Trait("Category", "Integration")]
public sealed class TrueOutcomeTests
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);
    private static readonly string[] Sure = ["--yes", "--i-know"];

    [Theory]
    [InlineData(DoneOutcome.Mix)]
    [InlineData(DoneOutcome.Hazard)]
    public async Task Damage_in_one_phase_reaches_the_program_and_the_check(DoneOutcome end)
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var bank = await tokyo.ServerAsync("bank", 1, order => order is CommitOnePhase one
            ? new Done(one.Server, one.Action, one.Branch, end, "half is booked")
            : RawPeers.Obedient(order));
        await using CcrClient client = await CcrClient.ConnectAsync(tokyo.Layout.ManagerSocket);
        await using AtomicAction action = await client.TransOpenAsync(["bank"]);

        string told = end == DoneOutcome.Mix
            ? (await Assert.ThrowsAsync<CcrDamageException>(() => action.CommitAsync())).Message
            : (await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => action.CommitAsync())).Message;

        Assert.Contains("half is booked", told, StringComparison.Ordinal);
        Assert.Contains("heuristic-damage", await CcrctlAsync(tokyo, 2, "check"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_commit_returns_unconfirmed_and_its_callback_waits_for_the_Server()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var files = await tokyo.ServerAsync("files", 1);
        await using var bank = await tokyo.ServerAsync("bank", 1, NeverConfirms);
        await using CcrClient client = await CcrClient.ConnectAsync(tokyo.Layout.ManagerSocket);
        await using AtomicAction action = await client.TransOpenAsync(["files", "bank"]);
        TaskCompletionSource called = new();
        action.AfterCommit(called.SetResult);

        await CommitUnconfirmedAsync(action);

        Commit order = await bank.ExpectAsync<Commit>();
        Assert.False(called.Task.IsCompleted);
        bank.Say(new Done(order.Server, order.Action, order.Branch, DoneOutcome.Committed, ""));
        await called.Task.WaitAsync(WaitLimit);
    }

    [Fact]
    public async Task A_Server_that_is_declared_gone_holds_up_neither_drain_nor_check()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var files = await tokyo.ServerAsync("files", 1);
        await using var bank = await tokyo.ServerAsync("bank", 1, NeverConfirms);
        string id = await CommitUnconfirmedAsync(tokyo, "files", "bank");
        Assert.Contains("is connected", await CcrctlAsync(tokyo, 1, ["server", "gone", "bank", .. Sure]));
        Assert.Contains("knows no Server", await CcrctlAsync(tokyo, 1, ["server", "gone", "bnak", .. Sure]));
        await tokyo.CrashAsync();
        await tokyo.StartAsync();
        await using var filesAgain = await tokyo.ServerAsync("files", 2);
        await CcrctlAsync(tokyo, 1, "drain", "--timeout", "1ms");
        await CcrctlAsync(tokyo, 2, "server", "gone", "bank");

        Assert.Contains("waited for it: 1.", await CcrctlAsync(tokyo, 0, ["server", "gone", "bank", .. Sure]));

        await AssertHazardEndsAsync(tokyo, id);
    }

    [Fact]
    public async Task A_node_that_is_declared_gone_holds_up_neither_drain_nor_check()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync(NeverConfirms);
        string id = await CommitUnconfirmedAsync(nodes.Tokyo, "tokyo.files", "osaka.files");
        Assert.Contains("is connected", await CcrctlAsync(nodes.Tokyo, 1, ["peer", "gone", "osaka", .. Sure]));
        await nodes.Osaka.CrashAsync();
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(10));
        using CancellationTokenSource limit = new(WaitLimit);
        while ((await nodes.Tokyo.StatusAsync()).Peers.Any(peer => peer.State != "not connected"))
        {
            await timer.WaitForNextTickAsync(limit.Token);
        }

        Assert.Contains("waited for it: 1.", await CcrctlAsync(nodes.Tokyo, 0, ["peer", "gone", "osaka", .. Sure]));

        await AssertHazardEndsAsync(nodes.Tokyo, id);
    }

    private static SessionMessage? NeverConfirms(SessionMessage order) =>
        order is Commit ? null : RawPeers.Obedient(order);

    private static async Task<string> CommitUnconfirmedAsync(ManagerFixture manager, params string[] servers)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(manager.Layout.ManagerSocket);
        await using AtomicAction action = await client.TransOpenAsync(servers);
        await CommitUnconfirmedAsync(action);
        return action.Id.ToString();
    }

    private static async Task CommitUnconfirmedAsync(AtomicAction action)
    {
        Assert.Equal(30_000, action.AtManager.ConfirmWaitMs);
        action.AtManager.ConfirmWaitMs = 50;
        CcrOutcome outcome = await action.CommitAsync().WaitAsync(WaitLimit);
        Assert.True(outcome is { IsCommitted: true, IsUnconfirmed: true, Damages: [] });
    }

    private static async Task AssertHazardEndsAsync(ManagerFixture manager, string id)
    {
        await CcrctlAsync(manager, 0, "drain");
        await CcrctlAsync(manager, 0, "drain", "--cancel");
        Assert.Contains("has declared it gone", await CcrctlAsync(manager, 2, "check"));
        await CcrctlAsync(manager, 0, ["forget", id, .. Sure]);
        await CcrctlAsync(manager, 0, "check");
    }

    private static async Task<string> CcrctlAsync(ManagerFixture manager, int code, params string[] words)
    {
        using StringWriter output = new();
        int actual = await CommandLine.RunAsync(
            ["--data", manager.Folder, .. words], new Terminal(output, output, TextReader.Null, interactive: false),
            CancellationToken.None);
        Assert.True(actual == code, $"{string.Join(' ', words)} exited with {actual}: {output}");
        return output.ToString();
    }
}
