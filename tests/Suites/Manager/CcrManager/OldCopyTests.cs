using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>
/// Nobody acts on the word of an old copy of a node's log (SEM-6): neither of a restored backup, nor of the folder that
/// a node has moved away from.
/// </summary>
public sealed class OldCopyTests
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(1)]
    [InlineData(3)]
    public async Task ARestoredBackupDoesNotStartWhereAPeerHasSeenALaterStart(int startsSince)
    {
        await using TwoNodes nodes = await StartLinkedAsync();
        using FolderCopy backup = await nodes.Tokyo.SaveAsync();
        for (int epoch = 2; epoch < 2 + startsSince; epoch++)
        {
            await nodes.Tokyo.StartAsync();
            await IsSeenAsync(nodes.Osaka, epoch);
            await nodes.Tokyo.StopAsync();
        }

        backup.RestoreTo(nodes.Tokyo.Folder);

        string why = await WhyItEndsAsync(nodes.Tokyo);
        Assert.Contains("according to osaka", why, StringComparison.Ordinal);
        Assert.Contains("ccrctl node new-log", why, StringComparison.Ordinal);
        await nodes.Osaka.Log.WaitForAsync("The log of tokyo is an old copy");
    }

    [Fact]
    public async Task ACopyThatWasMadeWhileTheNodeRanLacksWhatPeersWereToldSince()
    {
        await using TwoNodes nodes = await StartLinkedAsync();
        using FolderCopy backup = FolderCopy.Of(nodes.Tokyo.Folder);
        await CommitAsync(nodes);
        await nodes.Tokyo.CrashAsync();
        backup.RestoreTo(nodes.Tokyo.Folder);

        string why = await WhyItEndsAsync(nodes.Tokyo);
        Assert.Contains("the log had reached record", why, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheOldHostOfAMovedNodeDisturbsNobodyHoweverOftenItWakes()
    {
        await using TwoNodes nodes = await StartLinkedAsync();
        using FolderCopy oldHost = await nodes.Tokyo.SaveAsync();
        await nodes.Tokyo.StartAsync();
        await IsSeenAsync(nodes.Osaka, epoch: 2);

        await using ManagerFixture copy = ManagerFixture.On("tokyo", oldHost.Path);
        Assert.Contains("according to osaka", await WhyItEndsAsync(copy), StringComparison.Ordinal);
        await Assert.ThrowsAsync<LogFailedException>(copy.StartAsync); // it remembers, and asks nobody

        Assert.Null(nodes.Tokyo.Service.Failure);
        Assert.Null(nodes.Osaka.Service.Failure);
    }

    /// <summary>The copy's peer file does not name osaka. Only the configuration says who may know more.</summary>
    [Fact]
    public async Task ABackupFromBeforeTheFirstLinkAsksTheConfiguredPeersBeforeItStarts()
    {
        await using ManagerFixture osaka = await ManagerFixture.StartAsync("osaka");
        Dictionary<string, string> peers = [];
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync(
            "tokyo", options => peers.ToList().ForEach(peer => options.Peers[peer.Key] = peer.Value));
        using FolderCopy backup = await tokyo.SaveAsync();
        peers["osaka"] = osaka.Address;
        await tokyo.StartAsync();
        await IsSeenAsync(osaka, epoch: 2);
        await tokyo.StopAsync();
        backup.RestoreTo(tokyo.Folder);

        Assert.Contains("according to osaka", await WhyItEndsAsync(tokyo), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANewLogGivesNoIdentifierAgain()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        Assert.Equal(1u, tokyo.Service.Identity!.Epoch);
        await tokyo.StopAsync();
        Directory.Move(tokyo.Layout.LogDirectory, tokyo.Layout.LogDirectory + ".old-1");

        await tokyo.StartAsync();

        Assert.True(tokyo.Service.Identity!.Epoch > 500_000);
    }

    [Fact]
    public async Task AServerThatServedALaterStartEndsAnOldCopy()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        ManagerIdentity served = tokyo.Service.Identity! with { Epoch = 5, Start = new LogStart(7, 99) };
        await using var server = await RawPeer<SessionMessage>.ConnectAsync("unix:" + tokyo.Layout.ManagerSocket);
        server.Say(new Hello(1, SessionRole.Server, "ledger", null) { Known = served });

        Refusal refusal = (await server.ExpectAsync<RequestRefused>()).Refusal;
        Assert.Contains("according to the Server ledger", refusal.Text, StringComparison.Ordinal);
        await tokyo.Lifetime.StopAsked.WaitAsync(TimeSpan.FromSeconds(30));
    }

    /// <summary>No other node has heard of the commit: the Server that obeyed it is the only witness.</summary>
    [Fact]
    public async Task ACopyThatWasMadeWhileTheNodeRanLacksWhatAServerObeyedSince()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        ManagerIdentity first = tokyo.Service.Identity!;
        using FolderCopy backup = FolderCopy.Of(tokyo.Folder);
        List<SessionMessage> heard = [];
        await using (await tokyo.ServerAsync("files", 1))
        await using (var ledger = await RawPeer<SessionMessage>.ConnectAsync(
            "unix:" + tokyo.Layout.ManagerSocket, Obey))
        await using (var client = await tokyo.SessionAsync(SessionRole.Client))
        {
            ledger.Say(new Hello(1, SessionRole.Server, "ledger", null) { Follows = true });
            ledger.Say(new Register(1, "ledger", "files", 1, [])).Say(new Found("ledger", [], true));
            await ledger.UntilAsync<Registered>();
            client.Say(new TransOpen(1, ["files", "ledger"], 0));
            client.Say(new TransClose(2, (await client.ExpectAsync<TransOpenAck>()).Action, CloseAnswer.Done));
            await client.ExpectAsync<DoneCommit>();
        }

        await tokyo.CrashAsync();
        backup.RestoreTo(tokyo.Folder);
        await tokyo.StartAsync();

        LogReached reached = heard.TakeWhile(message => message is not Commit).OfType<LogReached>().Last();
        await using var again = await RawPeer<SessionMessage>.ConnectAsync("unix:" + tokyo.Layout.ManagerSocket);
        again.Say(new Hello(1, SessionRole.Server, "ledger", null)
        {
            Known = first with { Start = first.Start!.Value with { Position = reached.Position } },
        });
        await again.ExpectAsync<RequestRefused>();
        await tokyo.Lifetime.StopAsked.WaitAsync(TimeSpan.FromSeconds(30));

        SessionMessage? Obey(SessionMessage message)
        {
            heard.Add(message);
            return message is BranchMessage ? RawPeers.Obedient(message) : null;
        }
    }

    [Fact]
    public async Task AClientsWordDoesNotEndAManager()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        await using var client = await RawPeer<SessionMessage>.ConnectAsync("unix:" + tokyo.Layout.ManagerSocket);
        client.Say(new Hello(1, SessionRole.Client, "shop", null)
        {
            Known = tokyo.Service.Identity! with { Epoch = 5 },
        });

        await client.ExpectAsync<Welcome>();
        Assert.Null(tokyo.Service.Failure);
    }

    [Fact]
    public async Task AnOldCopyEndsAlsoWhereThatCannotBeKept()
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        Directory.CreateDirectory(Path.Combine(tokyo.Layout.LogDirectory, "old-copy")); // no file can have its name
        await using var server = await RawPeer<SessionMessage>.ConnectAsync("unix:" + tokyo.Layout.ManagerSocket);
        server.Say(new Hello(1, SessionRole.Server, "ledger", null)
        {
            Known = tokyo.Service.Identity! with { Epoch = 5 },
        });

        await tokyo.Lifetime.StopAsked.WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Theory]
    [InlineData("database/postgresql", 1, false)] // its branches have names that anybody can give
    [InlineData("database/postgresql", 2, false)]
    [InlineData("files", 2, true)]
    public async Task WhatWasPromisedToAStartThatTheLogDoesNotHoldIsNotUndone(string kind, uint epoch, bool ends)
    {
        await using ManagerFixture tokyo = await ManagerFixture.StartAsync("tokyo");
        ManagerIdentity promised = tokyo.Service.Identity! with { Epoch = epoch, Start = null };
        AtomicActionId action = new(AeTitle.Of(promised.Node), Suffix.OfCounter(epoch, 3));
        BranchId branch = new(action.Owner, Suffix.OfCounter(epoch, 4));
        await using var server = await tokyo.SessionAsync(SessionRole.Server);
        server.Say(new Register(1, "orders", kind, 1, []));
        await server.ExpectAsync<Registered>();

        server.Say(new Found("orders", [new FoundBranch(action, branch, promised, FoundState.Ready)], true));

        if (ends)
        {
            await tokyo.Lifetime.StopAsked.WaitAsync(TimeSpan.FromSeconds(30));
        }
        else
        {
            Assert.Equal(action, (await server.ExpectAsync<NotMine>()).Action);
        }
    }

    [Fact]
    public async Task WhoAnsweredWithLessThanWasSeenIsWaitedFor()
    {
        await using ManagerFixture osaka = await ManagerFixture.StartAsync("osaka");
        LinkHello first = HelloOf(epoch: 1, mark: 11, position: 5);
        await using (var tokyo = await osaka.LinkAsync())
        {
            Assert.Null((await tokyo.Say(first).ExpectAsync<LinkWelcome>()).Known);
        }

        await using var next = await osaka.LinkAsync();
        LinkWelcome welcome = await next.Say(HelloOf(epoch: 2, mark: 22, position: 9)).ExpectAsync<LinkWelcome>();
        Assert.Equal(first.Identity.Start, welcome.Known!.Start);
        Assert.DoesNotContain(osaka.Log.Lines(), line => line.Contains("Up:") && line.Contains("epoch 2"));

        next.Say(new Reached(9));
        await next.ExpectAsync<Announce>();
        await osaka.Log.WaitForAsync("epoch 2");
    }

    [Fact]
    public async Task TwoStartsOfOneEpochAreTwoCopies()
    {
        await using ManagerFixture osaka = await ManagerFixture.StartAsync("osaka");
        await using var tokyo = await osaka.LinkAsync();
        await tokyo.Say(HelloOf(epoch: 2, mark: 11, position: 5)).ExpectAsync<LinkWelcome>();
        await using var copy = await osaka.LinkAsync();
        await copy.Say(HelloOf(epoch: 2, mark: 22, position: 5)).ExpectAsync<LinkWelcome>();

        copy.Say(new Reached(5)); // it says that its log goes on from what was seen, which cannot be

        LinkRefused refused = await copy.ExpectAsync<LinkRefused>();
        Assert.Contains("Two copies of the log of tokyo", refused.Refusal.Text, StringComparison.Ordinal);
    }

    /// <summary>A first start does not wait for its peers. A copy made before the link does not know them.</summary>
    private static async Task<TwoNodes> StartLinkedAsync()
    {
        TwoNodes nodes = await TwoNodes.StartAsync();
        await nodes.Tokyo.Log.WaitForAsync("Up: link", seconds: 60);
        await nodes.Osaka.Log.WaitForAsync("Up: link", seconds: 60);
        return nodes;
    }

    /// <summary>
    /// Starts an old copy, which has to fail. A start waits only a limited time for osaka. If an overloaded machine
    /// exceeds it, the manager has to say so, and to end when the answer comes.
    /// </summary>
    private static async Task<string> WhyItEndsAsync(ManagerFixture copy)
    {
        int linesBefore = copy.Log.Lines().Length;
        try
        {
            await copy.StartAsync();
        }
        catch (LogFailedException refused)
        {
            return refused.Message;
        }

        Assert.Contains(copy.Log.Lines().Skip(linesBefore), line => line.Contains("did not answer at startup: osaka"));
        await copy.Lifetime.StopAsked.WaitAsync(TimeSpan.FromSeconds(60));
        string why = copy.Service.Failure!;
        await copy.CrashAsync();
        return why;
    }

    private static Task<string> IsSeenAsync(ManagerFixture node, int epoch) =>
        node.Log.WaitForAsync($", epoch {epoch})", seconds: 60);

    private static async Task CommitAsync(TwoNodes nodes)
    {
        await using var client = await nodes.Tokyo.SessionAsync(SessionRole.Client);
        client.Say(new TransOpen(1, ["tokyo.files", "osaka.files"], 0));
        TransOpenAck ack = await client.ExpectAsync<TransOpenAck>();
        client.Say(new TransClose(2, ack.Action, CloseAnswer.Done));
        await client.ExpectAsync<DoneCommit>();
    }

    private static LinkHello HelloOf(uint epoch, ulong mark, long position)
    {
        LinkHello hello = RawPeers.HelloOf("tokyo", 1, epoch);
        return hello with { Identity = hello.Identity with { Start = new LogStart(mark, position) } };
    }
}
