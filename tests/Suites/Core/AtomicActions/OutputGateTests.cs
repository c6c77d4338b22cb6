using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions.Tests;

/// <summary>The one release rule, and the order of what leaves (SEM-13, SEM-14).</summary>
public sealed class OutputGateTests
{
    [Fact]
    public void WhatWaitsForTheLogHoldsBackAllBehindItOnItsChannelAlone()
    {
        OutputGate gate = new();
        Departure waits = To(session: 1, after: 2), behind = To(session: 1, after: 0), other = To(session: 2, after: 0);
        Assert.False(gate.Admit(waits));
        Assert.False(gate.Admit(behind));
        Assert.True(gate.Admit(other));

        List<Departure> released = [];
        gate.Forced(1, released);
        Assert.Empty(released);
        gate.Forced(2, released);
        Assert.Equal([waits, behind], released);
        Assert.True(gate.Admit(To(session: 1, after: 2)));
    }

    private static SendToSession To(long session, long after) =>
        new(new SessionId(session), new Acknowledge([]), after);
}
