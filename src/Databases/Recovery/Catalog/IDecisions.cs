namespace Ccr.Resources.Databases;

/// <summary>The decisions that one database keeps about branches of others (ADR 0012).</summary>
internal interface IDecisions
{
    /// <summary>False where no scope in assisted mode can mean it.</summary>
    bool DecidesAssisted => true;

    /// <summary>What branch names call it, when it is registered under this name.</summary>
    Task<ulong> IdAsync(string name, CancellationToken cancel);

    /// <summary>What they have called it so far, also before an upgrade or a restore.</summary>
    Task<IReadOnlyList<ulong>> RecordedIdsAsync(string name, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<ulong>>([]);

    /// <summary>Returns the decision about an action. If there is none, it writes a fence: a rollback.</summary>
    Task<bool> CommitsAsync(Guid action, CancellationToken cancel);

    /// <summary>Its clock; null where it keeps no decisions.</summary>
    Task<string?> ClockAsync(CancellationToken cancel);

    /// <summary>Deletes a log's decisions that are older than that, except those of prepared actions.</summary>
    Task<int> SweepAsync(ulong logHash, string before, IEnumerable<Guid> prepared, CancellationToken cancel);
}
