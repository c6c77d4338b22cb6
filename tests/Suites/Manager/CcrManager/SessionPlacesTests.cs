using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>No crowd of one kind keeps another from the manager's socket.</summary>
public sealed class SessionPlacesTests
{
    private readonly SessionTable _sessions = new(TimeProvider.System);

    [Fact]
    public void HoweverManyClientsStandIdleServersAndOperatorsGetIn()
    {
        Assert.All(
            Enumerable.Range(0, SessionLimits.IdleClientsMax), _ => Assert.Null(Seat(SessionRole.Client).Refusal));

        Refusal refusal = Seat(SessionRole.Client).Refusal!;
        Assert.Equal(RefusalCode.Limit, refusal.Code);
        Assert.Contains(
            $"{SessionLimits.IdleClientsMax} idle Clients are connected", refusal.Text,
            StringComparison.Ordinal);
        Assert.Contains("of them are named 'shop'", refusal.Text, StringComparison.Ordinal);
        Assert.Null(Seat(SessionRole.Server).Refusal);
        Assert.Null(Seat(SessionRole.Location).Refusal);
        Assert.Null(Seat(SessionRole.Operator).Refusal);
    }

    [Fact]
    public void HoweverManyClientsWorkServersAndOperatorsGetIn()
    {
        for (int i = 0; i < SessionLimits.ClientsMax; i++)
        {
            (Session session, Refusal? refusal) = Seat(SessionRole.Client);
            Assert.Null(refusal);
            _sessions.LeaveWaitQueue(session);
        }

        Assert.Contains("Clients are connected", Seat(SessionRole.Client).Refusal!.Text, StringComparison.Ordinal);
        Assert.Null(Seat(SessionRole.Server).Refusal);
        Assert.Null(Seat(SessionRole.Operator).Refusal);
    }

    [Fact]
    public void APlaceIsFreeWhenItsSessionHasEnded()
    {
        Session[] operators =
            [.. Enumerable.Range(0, SessionLimits.OperatorsMax).Select(_ => Seat(SessionRole.Operator).Session)];
        (Session late, Refusal? refusal) = Seat(SessionRole.Operator);
        Assert.NotNull(refusal);
        _sessions.Remove(operators[0]);
        Assert.Null(_sessions.Seat(late, SessionRole.Operator));
    }

    [Fact]
    public void WhoSaysNothingTakesNoPlaceOfOthersForLong()
    {
        Session[] silent = [.. Enumerable.Range(0, SessionLimits.GreetingMax).Select(_ => New())];
        Assert.All(silent, session => Assert.Null(_sessions.Add(session)));
        Session late = New();
        Assert.Contains("have not completed their handshake", _sessions.Add(late)!.Text, StringComparison.Ordinal);
        _sessions.Remove(late);
        _sessions.Remove(silent[0]);
        Assert.Null(_sessions.Add(New()));
    }

    [Fact]
    public void ThePageNamesTheLimits()
    {
        string page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "ccrctl.md"));
        Assert.All(
            new[]
            {
                $"| {SessionLimits.ClientsMax:N0}; of these, {SessionLimits.IdleClientsMax:N0} that have opened no",
                $"| Servers, with the Location Server | {SessionLimits.ServersMax:N0} |",
                $"| operators (`ccrctl`, monitoring) | {SessionLimits.OperatorsMax:N0} |",
                $"have not identified themselves | {SessionLimits.GreetingMax:N0}, ",
                $"| traces gathered at a time | {ManagerLimits.QuestionsMax} |",
            },
            words => Assert.Contains(words, page, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnOperatorSeesTheNodeWhileIdleClientsFillTheirPlaces()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        List<RawPeer<SessionMessage>> idle = [];
        try
        {
            for (int i = 0; i < SessionLimits.IdleClientsMax; i++)
            {
                idle.Add(await manager.SessionAsync(SessionRole.Client));
            }

            await using var turnedAway =
                await RawPeer<SessionMessage>.ConnectAsync("unix:" + manager.Layout.ManagerSocket);
            turnedAway.Say(new Hello(1, SessionRole.Client, "test", null));
            Assert.Equal(RefusalCode.Limit, (await turnedAway.ExpectAsync<RequestRefused>()).Refusal.Code);
            await manager.Log.WaitForAsync("Rejected a session");

            await using var server = await manager.ServerAsync("tokyo.files");
            Assert.Contains(
                (await manager.StatusAsync()).Servers, one => one is { Server: "tokyo.files", Connected: true });
        }
        finally
        {
            await Task.WhenAll(idle.Select(one => one.DisposeAsync().AsTask()));
        }
    }

    private Session New() => new(_sessions.NextId(), null!, 0, _sessions.Lists);

    private (Session Session, Refusal? Refusal) Seat(SessionRole role)
    {
        Session session = New();
        Assert.Null(_sessions.Add(session));
        Refusal? refusal = _sessions.Seat(session, role);
        if (refusal is null)
        {
            (session.Role, session.Program) = (role, "shop");
            if (role != SessionRole.Client)
            {
                _sessions.LeaveWaitQueue(session);
            }
        }

        return (session, refusal);
    }
}
