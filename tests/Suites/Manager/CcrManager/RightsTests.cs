using System.Net.Sockets;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Ccr.Transport;

namespace Ccr.CcrManager.Tests;

/// <summary>
/// Several users at one manager (SEM-23): the kernel says who connects, the configuration what they may do.
/// </summary>
public sealed class RightsTests
{
    private static readonly AtomicActionId Unknown = new(AeTitle.Of(NodeName.Parse("tokyo")), Suffix.OfCounter(1, 9));

    [Fact]
    public async Task AMemberOfTheSocketsGroupBeginsAndLooksAndIsRefusedToDecideByHand()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => options.Access = AnotherUser.Access());

        await using var client = Connect(manager, SessionRole.Client);
        await client.ExpectAsync<Welcome>();
        client.Say(new TransOpen(1, [], 0));
        AtomicActionId action = (await client.ExpectAsync<TransOpenAck>()).Action;
        client.Say(new TransClose(2, action, CloseAnswer.Done));
        await client.ExpectAsync<DoneCommit>();

        await using var @operator = Connect(manager, SessionRole.Operator);
        await @operator.ExpectAsync<Welcome>();
        @operator.Say(new AskStatus(3));
        Assert.Equal(1, (await @operator.ExpectAsync<Status>()).Count("committed"));
        foreach (SessionMessage order in OrdersOfResolve(4))
        {
            @operator.Say(order);
            RequestRefused refused = await @operator.ExpectAsync<RequestRefused>();
            Assert.Equal((4, RefusalCode.NotPermitted), (refused.Reference, refused.Refusal.Code));
            Assert.Contains("may not resolve transactions manually", refused.Refusal.Text, StringComparison.Ordinal);
            Assert.Contains("Access:Resolve", refused.Refusal.Text, StringComparison.Ordinal);
        }

        @operator.Say(new AskStatus(5)); // the session goes on
        await @operator.ExpectAsync<Status>();
    }

    [Theory]
    [InlineData(SessionRole.Server)]
    [InlineData(SessionRole.Location)]
    internal async Task ServingHasToBeGranted(SessionRole role)
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => options.Access = AnotherUser.Access());
        await using var server = Connect(manager, role);
        RequestRefused refused = await server.ExpectAsync<RequestRefused>();
        Assert.Equal((0, RefusalCode.NotPermitted), (refused.Reference, refused.Refusal.Code));
        Assert.Contains("Access:Serve", refused.Refusal.Text, StringComparison.Ordinal);
        await server.ClosedAsync();

        await using var client = Connect(manager, SessionRole.Client);
        await client.ExpectAsync<Welcome>();
        client.Say(new RegisterDatabase(6, "orders", "postgresql", "Host=elsewhere", "", ""));
        Assert.Contains(
            "Access:Serve", (await client.ExpectAsync<RequestRefused>()).Refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WhatIsGrantedIsDone()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => options.Access = AnotherUser.Access(
                serve: $"{AnotherUser.Id}", resolve: $"@{AnotherUser.Group}"));

        await using var server = Connect(manager, SessionRole.Server);
        await server.ExpectAsync<Welcome>();
        server.Say(new Register(1, "accounts", "test", 1, []));
        await server.ExpectAsync<Registered>();

        await using var @operator = Connect(manager, SessionRole.Operator);
        await @operator.ExpectAsync<Welcome>();
        @operator.Say(new ResetNode(2, NodeName.Parse("nara"), "ann"));
        Assert.Equal(RefusalCode.UnknownAction, (await @operator.ExpectAsync<RequestRefused>()).Refusal.Code);

        // A driver's file would run as the manager's user: that is not to be had with any right.
        @operator.Say(new RegisterDatabase(3, "orders", "postgresql", "", "A, B", "/tmp/b.dll"));
        Assert.Contains(
            "may not load a driver file",
            (await @operator.ExpectAsync<RequestRefused>()).Refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheManagersOwnUserMayDoEverything()
    {
        string group = AnotherUser.Access().Group;
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => options.Access = new AccessOptions { Group = group, Begin = "", Look = "" });
        await using var server = await manager.ServerAsync("accounts");
        await using var client = await manager.SessionAsync(SessionRole.Client);
        await using var @operator = await manager.SessionAsync(SessionRole.Operator);
        @operator.Say(new ResetNode(1, NodeName.Parse("nara"), "root"));
        Assert.Equal(RefusalCode.UnknownAction, (await @operator.ExpectAsync<RequestRefused>()).Refusal.Code);
    }

    [Fact]
    [Needs(Prerequisites.Root)]
    public async Task WhoIsNotInTheGroupDoesNotGetAsFarAsTheManager()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync(
            "tokyo", options => options.Access = AnotherUser.Access());
        string socket = manager.Layout.ManagerSocket;
        SocketException refused = Assert.Throws<SocketException>(() => AnotherUser.Connect(socket, isMember: false));
        Assert.Equal(SocketError.AccessDenied, refused.SocketErrorCode);

        int mode = OperatingSystem.IsWindows() ? 0 : (int)File.GetUnixFileMode(socket);
        Assert.Equal("660", Convert.ToString(mode, 8));
    }

    [Fact]
    public void WhatAnActionIsMadeOfNeedsNoRightOfItsOwn()
    {
        SessionMessage[] daily =
        [
            new TransOpen(1, [], 0), new TransClose(1, Unknown, CloseAnswer.Done), new AskOutcome(1, Unknown),
            new Acknowledge([Unknown]), new AskStatus(1),
        ];
        Assert.All(daily, message => Assert.Equal(Rights.None, SessionRights.NeededFor(message)));
    }

    private static IEnumerable<SessionMessage> OrdersOfResolve(long reference) =>
    [
        new Resolve(reference, Unknown, null, Decision.Commit, "ann"),
        new ForgetDamage(reference, Unknown, "ann"),
        new RollBackOpen(reference, Unknown, "ann"),
        new ResetNode(reference, NodeName.Parse("nara"), "ann"),
        new ResolveOrphan(reference, "orders", "x", OrphanDecision.Rollback, "ann"),
    ];

    private static RawPeer<SessionMessage> Connect(ManagerFixture manager, SessionRole role) =>
        RawPeer<SessionMessage>.On(AnotherUser.Connect(manager.Layout.ManagerSocket))
            .Say(new Hello(1, role, "test", null));
}
