using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// The identity of transactions that begin while the log store is down (ADR 0031). This identity belongs to no manager
/// and no log, so only a database can decide those transactions.
/// </summary>
internal interface IStandaloneIdentity
{
    /// <summary>Replaces the manager's identity in branch names.</summary>
    ManagerIdentity Identity { get; }

    /// <summary>
    /// Returns the ID of a new transaction. This process does not recover the transaction before <see cref="End"/>.
    /// </summary>
    AtomicActionId Begin();

    /// <summary>The application is done with a transaction, whose branches may still be prepared.</summary>
    void End(AtomicActionId action, bool mayHaveBranches);

    /// <summary>
    /// Lists a branch's database in the deciding database, before the branch begins. Returns the origin of the deciding
    /// database.
    /// </summary>
    /// <param name="decider">The deciding database. Null for a one-phase database that is not registered.</param>
    /// <param name="number">The number that stands for the deciding database in the branch's name.</param>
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

    /// <summary>
    /// Looks up a transaction's decision, as recovery does. Null if the deciding database may be an old copy.
    /// </summary>
    /// <exception cref="System.Data.Common.DbException">The deciding database does not respond.</exception>
    Task<bool?> SettleAsync(string decider, Guid action);
}
