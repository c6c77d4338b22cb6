using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The identity of transactions that begin while the log store is down (ADR 0031). No manager and no log has it, so
/// only a database can decide them.
/// </summary>
internal interface IStandaloneIdentity
{
    /// <summary>Stands in branch names where the manager does otherwise.</summary>
    ManagerIdentity Identity { get; }

    /// <summary>The ID of a new transaction. This process does not recover it before <see cref="End"/>.</summary>
    AtomicActionId Begin();

    /// <summary>The application is done with a transaction, whose branches may still be prepared.</summary>
    void End(AtomicActionId action, bool mayHaveBranches);

    /// <summary>Lists a database in its decider, before a branch begins there. Returns the decider's origin.</summary>
    /// <param name="decider">The deciding database. Null for a one-phase database that is not registered.</param>
    /// <param name="number">What the branch's name calls it.</param>
    /// <param name="database">The branch's database.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">The branch could not be recovered, and must not begin.</exception>
    ValueTask<ulong> ListAsync(
        CcrDatabase? decider, ulong number, CcrDatabase database, CancellationToken cancellation);

    /// <summary>
    /// Polls if necessary, so that other replicas can find this process if it freezes. A failed poll is ignored.
    /// </summary>
    /// <param name="database">The name of the database in which the branch has just begun.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task ShowProcessAsync(string database, CancellationToken cancellation);

    /// <summary>Asks for a decision as recovery does. Null if the decider may be an old copy.</summary>
    /// <exception cref="System.Data.Common.DbException">The decider does not answer.</exception>
    Task<bool?> SettleAsync(string decider, Guid action);
}
