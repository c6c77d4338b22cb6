using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>How a driver is called when a branch is committed.</summary>
/// <param name="Blocks">
/// The calling thread waits for the end anyway, so that as few others as possible are woken for it. Where nothing goes
/// wrong it is over when the call returns.
/// </param>
/// <param name="KeepsStatements">See <see cref="XaDatabase.KeepsStatements"/>.</param>
public readonly record struct DriverUse(bool Blocks, bool KeepsStatements)
{
    /// <summary>The driver's own transaction, where the branch is one: it knows whether it is over.</summary>
    public DbTransaction? Transaction { get; init; }

    /// <summary>A one-phase commit also reads <see cref="OnePhaseResult.Position"/>, in the same statement.</summary>
    internal bool ReadsPosition { get; init; }

    /// <summary>A commit also reads <see cref="OnePhaseResult.Senders"/>, in the same round trip.</summary>
    internal bool ReadsSenders { get; init; }

    /// <summary>A one-phase commit is flushed, whatever the session's settings say.</summary>
    internal bool Flushes { get; init; }

    /// <summary>An empty transaction follows the decision, so that a pooler keeps the session.</summary>
    internal bool Pins { get; init; }
}
