using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// A process whose embedded manager keeps its log in a database (ADR 0021). It has no manager while it has no slot, and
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

    /// <summary>Why no transaction can begin now, or null.</summary>
    string? WhyUnavailable { get; }

    /// <summary>Waits for a manager that is about to start. It does not wait for a store that went down.</summary>
    /// <param name="isNeeded">A transaction begins, so the store must not wait for the program's tables.</param>
    /// <param name="cancellation">Ends the wait.</param>
    ValueTask PrepareAsync(bool isNeeded, CancellationToken cancellation);

    /// <summary>A transaction has ended.</summary>
    void Ended();

    /// <summary>
    /// How a transaction ended that this manager was asked to commit. Null while that manager's log is open.
    /// <see cref="Outcome.InDoubt"/>: this process will never know.
    /// </summary>
    Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action);
}
