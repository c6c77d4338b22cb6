namespace Ccr.Resources.Databases;

/// <summary>
/// The named locks with which the managers of one log find each other on a database server (ADR 0019), on one
/// connection. A session that takes such a lock also takes a lock that marks it as a session of this start of the
/// manager. No method waits for a lock. All methods throw what the driver throws.
/// </summary>
internal interface ILogLocks
{
    /// <summary>How long <see cref="PulseAsync"/> holds its lock.</summary>
    const string PulseSeconds = "0.3";

    /// <summary>False behind a connection pooler, where a lock would stay with a session of other clients.</summary>
    bool HasOwnSession { get; }

    /// <summary>Called first. Returns the role of the session; empty where branches have no owner.</summary>
    Task<string> OpenAsync(CancellationToken cancel);

    /// <summary>Takes a lock until the connection ends, if it is free.</summary>
    Task<bool> TryLockForSessionAsync(string name, CancellationToken cancel);

    /// <summary>Takes a lock until <see cref="ReleaseAsync"/>, if it is free.</summary>
    Task<bool> TryHoldAsync(string name, CancellationToken cancel);

    Task ReleaseAsync(string name, CancellationToken cancel);

    /// <summary>Holds a lock during one statement, so that a process that dies cannot leave it behind.</summary>
    Task PulseAsync(string name, CancellationToken cancel);

    /// <summary>Returns the locks among <paramref name="names"/> that a session of another start holds.</summary>
    Task<IReadOnlyList<string>> HeldByOthersAsync(IReadOnlyList<string> names, CancellationToken cancel);
}
