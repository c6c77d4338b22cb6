using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.Client.Tests;

/// <summary>The sample Server's requests, its reservations, and its check of the manager's log.</summary>
[Trait("Category", "Integration")]
public sealed class CounterSampleTests : IAsyncLifetime
{
    private const string Counter = "tokyo.counter", BelowZero = "would fall below zero";

    private ManagerFixture _manager = null!;

    public async ValueTask InitializeAsync() => _manager = await ManagerFixture.StartAsync("tokyo");

    public async ValueTask DisposeAsync() => await _manager.DisposeAsync();

    [Fact]
    public async Task Requests_commit_and_a_restart_rejects_those_of_a_lost_branch()
    {
        await using CcrClient client = await CcrClient.ConnectAsync(_manager.Layout.ManagerSocket);
        using TestProcess first = await ServeAsync(expected: 0);
        Assert.Equal((0, "committed"), await AddAsync("5"));
        (int code, string error) = await AddAsync("-6");
        Assert.Equal(1, code);
        Assert.Contains(BelowZero, error, StringComparison.Ordinal);

        await using AtomicAction lost = await client.TransOpenAsync([Counter]);
        RequestContext context = await lost.RequestContextAsync(Counter);
        Assert.Null(await SendAsync(lost, $"{context.ToText()} 100"));
        Assert.Equal(RefusalCode.ProtocolError, (await SendAsync(lost, "much"))?.Code);
        await first.KillAsync();
        using TestProcess second = await ServeAsync(expected: 5);
        Assert.Equal(RefusalCode.NotBegun, (await SendAsync(lost, $"{context.ToText()} 100"))?.Code);
    }

    [Fact]
    public async Task What_a_prepared_branch_subtracts_is_reserved()
    {
        TaskCompletionSource<BranchVote> vote = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CcrServer slow = CcrServer.Start(
            new() { Name = "slow", Kind = "test", Incarnation = 1, ManagerSocket = _manager.Layout.ManagerSocket },
            new FakeResource { OnPrepare = _ => new(vote.Task) });
        await slow.Registered.WaitAsync(FakeManager.Patience);
        await using CcrClient client = await CcrClient.ConnectAsync(_manager.Layout.ManagerSocket);
        using TestProcess first = await ServeAsync(expected: 0);
        try
        {
            await client.RunAsync([Counter], (action, _) => AddAsync(action, 5));
            await using AtomicAction holder = await client.TransOpenAsync([Counter, "slow"]);
            await AddAsync(holder, -4);
            Task<CcrOutcome> commit = holder.CommitAsync();
            await WaitForPrepareAsync();

            CcrRolledBackException e = await Assert.ThrowsAsync<CcrRolledBackException>(
                () => client.RunAsync([Counter], (action, _) => AddAsync(action, -2)));
            Assert.Contains(BelowZero, e.Message, StringComparison.Ordinal);
            vote.SetResult(BranchVote.Ready);
            await commit.WaitAsync(FakeManager.Patience);
        }
        finally
        {
            vote.TrySetResult(BranchVote.Ready);
        }

        await first.KillAsync();
        using TestProcess second = await ServeAsync(expected: 1);
    }

    [Fact]
    public async Task A_manager_with_a_new_log_is_rejected_until_the_operator_allows_it()
    {
        using (TestProcess first = await ServeAsync(expected: 0))
        {
            await first.KillAsync();
        }

        await using ManagerFixture other = await ManagerFixture.StartAsync("tokyo");
        File.Copy(Path.Combine(_manager.Folder, "counter.journal"), Path.Combine(other.Folder, "counter.journal"));
        using (TestProcess rejecting = SampleProcess.Start("counter-server", "tokyo", other.Folder))
        {
            Assert.Contains("ManagerSeen", await rejecting.ReadErrorLineAsync(), StringComparison.Ordinal);
            await rejecting.KillAsync();
        }

        using TestProcess allowed = SampleProcess.Start("counter-server", "tokyo", other.Folder, "--new-log");
        Assert.Equal($"{Counter} is at 0", await allowed.ExpectLineAsync());
    }

    private static async Task AddAsync(AtomicAction action, int amount) => Assert.Null(await SendAsync(
        action, FormattableString.Invariant($"{(await action.RequestContextAsync(Counter)).ToText()} {amount}")));

    private static async Task<Refusal?> SendAsync(AtomicAction action, string line)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(
            new UnixDomainSocketEndPoint(action.PlaceOf(Counter).Begun!.Addresses[0]["unix:".Length..]));
        await using NetworkStream stream = new(socket);
        await stream.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"));
        return await JsonSerializer.DeserializeAsync<Refusal>(stream);
    }

    /// <summary>The sample locks its journal, which cat ignores.</summary>
    private async Task WaitForPrepareAsync() => await Wait.UntilAsync(
        () => TestProcess.RunAsync("cat", Path.Combine(_manager.Folder, "counter.journal")),
        journal => journal.Output.Contains("\"Prepare\"", StringComparison.Ordinal));

    private async Task<TestProcess> ServeAsync(int expected)
    {
        TestProcess counter = SampleProcess.Start("counter-server", "tokyo", _manager.Folder);
        Assert.Equal($"{Counter} is at {expected}", await counter.ExpectLineAsync());
        return counter;
    }

    private async Task<(int Code, string Printed)> AddAsync(string amount)
    {
        using TestProcess add = SampleProcess.Start("counter-server", "tokyo", _manager.Folder, "add", amount);
        ProcessResult result = await add.WaitAsync();
        return (result.ExitCode, (result.Output + result.Error).Trim());
    }
}
