using System.Runtime.CompilerServices;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Tests;

/// <summary>No message needs no right because nobody has thought of it.</summary>
public sealed class EveryMessageHasItsRightTests
{
    public static TheoryData<string> Messages =>
        [.. typeof(SessionMessage).Assembly.GetTypes()
            .Where(type => type.IsSubclassOf(typeof(SessionMessage)) && !type.IsAbstract)
            .Select(type => type.FullName!)];

    [Theory]
    [MemberData(nameof(Messages))]
    public void ItIsNamedInSessionRights(string type) => Assert.True(
        SessionRights.NeededFor(New(typeof(SessionMessage).Assembly.GetType(type)!)) is not null,
        $"Say in SessionRights which right {type} needs; until then every session is refused that sends it.");

    [Fact]
    public void OrdersThatBreakOrBuryAPromiseNeedMoreThanTheirSession()
    {
        Type[] orders = [typeof(Resolve), typeof(ForgetDamage), typeof(ResetNode), typeof(ResolveOrphan)];
        Assert.All(orders, order => Assert.Equal(Rights.Resolve, SessionRights.NeededFor(New(order))));
        Assert.Equal(Rights.Serve, SessionRights.NeededFor(New(typeof(RegisterDatabase))));
    }

    [Fact]
    public void WhatNobodyHasThoughtOfHasNone() => Assert.Null(SessionRights.NeededFor(null!));

    /// <summary>An empty one: the type alone counts.</summary>
    private static SessionMessage New(Type type) => (SessionMessage)RuntimeHelpers.GetUninitializedObject(type);
}
