using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// A process with an embedded manager. With a shared store (ADR 0021) it has no manager while it has no slot, and
/// the next manager at the same socket may have another log.
/// </summary>
internal interface IManagerHost
{
    /// <summary>
    /// The database that holds the log. Null until a store is chosen, or if the chosen store is a directory.
    /// </summary>
    string? Database { get; }

    /// <summary>The socket on which the manager listens.</summary>
    string Socket { get; }

    /// <summary>Cancelled when the store has been down for so long that commits stop waiting for it.</summary>
    CancellationToken Outage { get; }

    /// <summary>The links to other applications. Null for a program that has none.</summary>
    Settings.IServiceNetwork? Network { get; }

    /// <summary>Why no transaction can begin now, or null.</summary>
    string? WhyUnavailable { get; }

    /// <summary>The program's manager, while it has one.</summary>
    ManagerIdentity? Identity { get; }

    /// <summary>The program's manager, while it has a slot that another process can take over.</summary>
    ManagerIdentity? SlotOwner { get; }

    /// <summary>The services that have lately left their calls to the logs.</summary>
    Ending.DeclinedOffers Declined { get; }

    /// <summary>How a call's name refers to a database that decides it. Null if no replica could find it so.</summary>
    long? CallPlaceOf(string database);

    /// <summary>Why another replica may have ended the sessions of this manager's transactions, or null.</summary>
    string? WhyFenced(ManagerIdentity manager);

    /// <summary>
    /// Throws unless a branch may begin in a database. Without a manager, nothing would recover that branch.
    /// </summary>
    /// <param name="database">The branch's database.</param>
    /// <param name="action">
    /// The branch's transaction, if it began in this process. During an outage it continues without the log.
    /// </param>
    /// <param name="cancellation">Ends the wait.</param>
    Task BeforeUseAsync(string database, AtomicAction? action, CancellationToken cancellation);

    /// <summary>Waits for a manager that is about to start. It does not wait for a store that went down.</summary>
    /// <param name="isNeeded">
    /// True if a transaction is beginning, so the store must not wait for the program's tables.
    /// </param>
    /// <param name="cancellation">Ends the wait.</param>
    ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation);

    /// <summary>
    /// Like <see cref="PrepareAsync"/>, for a transaction that may not need the log. Returns why the store is down, or
    /// null if it is up.
    /// </summary>
    ValueTask<string?> PrepareTransactionAsync(CancellationToken cancellation);

    /// <summary>The identity for a transaction that begins now, while the store is down.</summary>
    IStandaloneIdentity Standalone();

    /// <summary>
    /// Reports that a transaction which began while the store was down has failed, because it needs the log.
    /// </summary>
    void MissedLog();

    /// <summary>Reports that a transaction has ended.</summary>
    void Ended();

    /// <summary>Adds a transaction that the manager has never seen to the manager's metrics.</summary>
    void DatabaseDecided(ManagerIdentity manager, CcrOutcome outcome, TimeSpan duration);

    /// <summary>
    /// The outcome of a transaction whose commit was sent to the given manager. Null while that manager's log is open.
    /// <see cref="Outcome.InDoubt"/> means that this process will never learn the outcome.
    /// </summary>
    Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action);
}
