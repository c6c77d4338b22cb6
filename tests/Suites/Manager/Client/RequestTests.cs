using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Client.Tests;

/// <summary>How long a resource library waits at a Server once its action is rolled back (SEM-8).</summary>
public sealed class RequestTests
{
    [Fact]
    public async Task What_was_not_sent_yet_is_given_up_as_soon_as_the_action_is_rolled_back()
    {
        await using FakeManager manager = new();
        await using CcrClient client = await ActionTests.ConnectAsync(
            manager, new CcrClientOptions { Time = new FakeTimeProvider() }); // stands still
        FakeSession session = await manager.AcceptAsync();
        (AtomicAction action, AtomicActionId id) = await ActionTests.OpenAsync(client, session);
        using ActionRequest request = action.BeginRequest();
        Task<int> connecting = request.WaitToSendAsync(NeverAsync, default);

        session.Say(new RolledBack(0, id, Names.Refusal(RefusalCode.Timeout), []));

        CcrRefusedException told = await Assert.ThrowsAsync<CcrRefusedException>(
            () => connecting.WaitAsync(FakeManager.Patience));
        Assert.Equal(RefusalCode.Timeout, told.Refusal.Code);
    }

    [Fact]
    public async Task The_answer_to_what_was_sent_is_waited_for_a_little_longer()
    {
        WatchedTime time = new();
        await using FakeManager manager = new();
        await using CcrClient client = await ActionTests.ConnectAsync(manager, new CcrClientOptions { Time = time });
        FakeSession session = await manager.AcceptAsync();
        (AtomicAction action, AtomicActionId id) = await ActionTests.OpenAsync(client, session);
        using ActionRequest request = action.BeginRequest();
        Task<int> asking = request.WaitAsync(NeverAsync, default);

        session.Say(new RolledBack(0, id, Names.Refusal(RefusalCode.Timeout), []));
        await time.PassAsync(ClientLimits.AnswerPatience);

        CcrRefusedException told = await Assert.ThrowsAsync<CcrRefusedException>(
            () => asking.WaitAsync(FakeManager.Patience));
        Assert.Equal(RefusalCode.Timeout, told.Refusal.Code);
    }

    [Fact]
    public async Task Requests_side_by_side_to_a_new_Server_extend_the_action_once()
    {
        await using FakeManager manager = new();
        await using CcrClient client = await ActionTests.ConnectAsync(manager);
        FakeSession session = await manager.AcceptAsync();
        (AtomicAction action, AtomicActionId id) = await ActionTests.OpenAsync(client, session);
        Task<RequestContext> first = action.RequestContextAsync("osaka.billing");
        Task<RequestContext> second = action.RequestContextAsync("osaka.billing");

        TransOpenSub asked = await session.ExpectAsync<TransOpenSub>();
        session.Say(new RequestRefused(asked.Reference, Names.Refusal(RefusalCode.RetryLater)));
        await Assert.ThrowsAsync<CcrRefusedException>(() => first);
        asked = await session.ExpectAsync<TransOpenSub>(); // the other one asks for itself
        Task<RequestContext> third = action.RequestContextAsync("osaka.billing");
        session.Say(new TransOpenSubAck(asked.Reference, id, Names.Place("osaka.billing", 5)));

        Assert.Equal(Names.Branch(5), (await second).Branch);
        Assert.Equal(await second, await third);
        Task<CcrOutcome> closing = action.TransCloseAsync();
        TransClose close = await session.ExpectAsync<TransClose>(); // and no other TransOpenSub
        session.Say(new DoneCommit(close.Reference, id, []));
        Assert.True((await closing).IsCommitted);
    }

    private static Task<int> NeverAsync(CancellationToken cancellation) =>
        new TaskCompletionSource<int>().Task.WaitAsync(cancellation);
}
