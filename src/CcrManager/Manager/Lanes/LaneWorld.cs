using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Lanes;

/// <summary>Where a lane's departures and questions go. Called on the lane's thread: nothing here waits.</summary>
internal interface ILaneRouter
{
    /// <summary>
    /// Buffers a message, and returns the socket to flush, if any. On a link that has ended it is lost (SEM-15).
    /// </summary>
    FramedConnection? Send(LinkId link, LinkMessage message);

    /// <summary>The connection of a session, or null when it has ended.</summary>
    FramedConnection? ConnectionOf(SessionId session);

    /// <summary>A management message for a node, over any link; one is opened if need be (SEM-4).</summary>
    void SendToNode(NodeName node, LinkMessage message);

    /// <summary>A lane wants a link of our own to a node.</summary>
    void Connect(int lane, ConnectTo wanted);

    /// <summary>A lane asks where a Server is.</summary>
    void Locate(int lane, LocateServer wanted);
}

/// <summary>
/// The atomic-action log as a lane sees it: records are handed over, and positions come back as inputs.
/// </summary>
internal interface ILaneLog
{
    /// <summary>Copies all records of one turn of a lane, in order; they are this lane's next positions.</summary>
    /// <param name="lane">The lane.</param>
    /// <param name="records">The records.</param>
    /// <param name="writes">True: the lane's thread may write them itself, and so wait for the disk.</param>
    void Hand(int lane, IReadOnlyList<(LogContent Content, bool Forced)> records, bool writes);
}

/// <summary>What every lane of a manager shares.</summary>
internal sealed record LaneContext(
    ILaneLog Log, ILaneRouter World, TraceStore Trace, TimeProvider Time, Failpoints Failpoints,
    IManagerFailure Failure)
{
    /// <summary>What people are told of all lanes.</summary>
    public Notices Notices { get; } = new(Trace.Logger, Time);
}

/// <summary>What the manager does when it cannot go on.</summary>
internal interface IManagerFailure
{
    /// <summary>An exception came out of the core while it handled this input (SEM-16).</summary>
    /// <param name="input">The input.</param>
    /// <param name="begun">What the core had already asked for; none of it was carried out.</param>
    /// <param name="exception">What came out.</param>
    void Impossible(LaneInput input, IReadOnlyList<Output> begun, Exception exception);
}
