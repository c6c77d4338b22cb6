using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// A process with an embedded manager. With a shared store (ADR 0021) it has no manager while it has no slot, and
/// the next manager at the same socket may have another log.
/// </summary>
internal interface IManagerHost
{
    /// <summary>The database that holds the log. Null while none is chosen, or if a directory was in the end.</summary>
    string? Database { get; }

    /// <summary>Where the manager listens.</summary>
    string Socket { get; }

    /// <summary>Cancelled when the store has been down for so long that commits stop waiting for it.</summary>
    CancellationToken Outage { get; }

    /// <summary>Null for a program that has no links to other applications.</summary>
    Settings.IServiceNetwork? Network { get; }

    /// <summary>Why no transaction can begin now, or null.</summary>
    string? WhyUnavailable { get; }

    /// <summary>The program's manager, while it has one.</summary>
    ManagerIdentity? Identity { get; }

    /// <summary>The program's manager, while it has a slot that another process can take over.</summary>
    ManagerIdentity? SlotOwner { get; }

    /// <summary>Why another replica may have ended the sessions of this manager's transactions, or null.</summary>
    string? WhyFenced(ManagerIdentity manager);

    /// <summary>Throws unless a branch may begin in a database. Nobody would recover it without a manager.</summary>
    /// <param name="database">The branch's database.</param>
    /// <param name="action">Its transaction, if that began here. During an outage it continues without the log.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task BeforeUseAsync(string database, AtomicAction? action, CancellationToken cancellation);

    /// <summary>Waits for a manager that is about to start. It does not wait for a store that went down.</summary>
    /// <param name="isNeeded">A transaction begins, so the store must not wait for the program's tables.</param>
    /// <param name="cancellation">Ends the wait.</param>
    ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation);

    /// <summary>The same for a transaction that may not need the log. Says why the store is down, or null.</summary>
    ValueTask<string?> PrepareTransactionAsync(CancellationToken cancellation);

    /// <summary>The identity for a transaction that begins now, while the store is down.</summary>
    IStandaloneIdentity Standalone();

    /// <summary>A transaction that had begun while the store was down has failed, because it needs the log.</summary>
    void MissedLog();

    /// <summary>A transaction has ended.</summary>
    void Ended();

    /// <summary>Counts a transaction that the manager has not heard of in the manager's metrics.</summary>
    void DatabaseDecided(ManagerIdentity manager, CcrOutcome outcome, TimeSpan duration);

    /// <summary>
    /// How a transaction ended that this manager was asked to commit. Null while that manager's log is open.
    /// <see cref="Outcome.InDoubt"/>: this process will never know.
    /// </summary>
    Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action);
}
