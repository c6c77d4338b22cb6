using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>
/// In the place of a database that an operator says is gone for good: nothing is prepared there, and nothing is known.
/// It is served until the manager waits for nothing there any more.
/// </summary>
internal sealed class GoneDatabase(string kind) : IDatabase
{
    public string Product => kind;

    /// <summary>The answer to an order: what was committed is lost with it, which is damage (SEM-4).</summary>
    public static Ending EndingOf(PendingOrder order) => order.Commits
        ? new Ending(DoneOutcome.Hazard,
            "An operator removed the database from its node as permanently lost. It held this branch, whose commit was "
            + "decided.")
        : Ending.AsOrdered(order);
}
