using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>One database, as recovery sees it. The defaults are those of a database that has nothing.</summary>
internal interface IDatabase
{
    /// <summary>"PostgreSQL", for messages.</summary>
    string Product { get; }

    /// <summary>True where nobody can end a branch while its owner is connected (MariaDB: XAER_NOTA).</summary>
    bool EndsOwnersFirst => false;

    /// <summary>The decisions that it keeps for others. Null if this kind of database cannot.</summary>
    IDecisions? Decisions => null;

    /// <summary>Lists all prepared branches, by a scan that begins after this call.</summary>
    Task<IReadOnlyList<PreparedBranch>> ScanAsync(CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<PreparedBranch>>([]);

    Task<EndResult> EndAsync(string name, bool commit, CancellationToken cancel) =>
        Task.FromResult(new EndResult(BranchEnd.Absent, Refusal.None, null));

    Task<BackendState> StateOfBackendAsync(int backend, CancellationToken cancel) => Task.FromResult(BackendState.Gone);

    Task<bool> EndBackendAsync(int backend, CancellationToken cancel) => Task.FromResult(false);

    /// <summary>The outcomes of prepared branches, in their order.</summary>
    Task<IReadOnlyList<TransactionFate>> FatesAsync(IReadOnlyList<BranchNote> notes, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<TransactionFate>>(new TransactionFate[notes.Count]);

    /// <summary>
    /// Scans, and returns when a failover to a synchronous standby cannot bring back a branch that is missing. Until
    /// then the branch's decision must be kept.
    /// </summary>
    Task<IReadOnlyList<PreparedBranch>> ScanDurablyAsync(CancellationToken cancel) => ScanAsync(cancel);

    /// <summary>What the operator should hear, such as a failover; null if nothing is new.</summary>
    string? TakeWarning() => null;

    /// <summary>The locks of each prepared branch, and the sessions that wait for them.</summary>
    Task<IReadOnlyList<OrphanDetails>> OrphansAsync(CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<OrphanDetails>>([]);

    /// <summary>Checks its settings and the user's privileges.</summary>
    Task<IReadOnlyList<RegistrationFinding>> CheckAsync(int branches, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<RegistrationFinding>>([]);

    /// <inheritdoc cref="XaDialect.IdentityAsync"/>
    Task<string?> IdentityAsync(CancellationToken cancel) => Task.FromResult<string?>(null);

    /// <summary>True if its server says that it was dropped. A database with a prepared branch cannot be.</summary>
    /// <param name="identity">What <see cref="IdentityAsync"/> said.</param>
    /// <param name="cancel">Ends the wait.</param>
    Task<bool> IsDroppedAsync(string identity, CancellationToken cancel) => Task.FromResult(false);

    /// <inheritdoc cref="XaDialect.Quoted"/>
    string Quoted(string name) => SqlText.Literal(name);

    /// <inheritdoc cref="XaDialect.EndingByHand"/>
    string EndingByHand(PreparedBranch branch) => ".";

    string Explain(Exception failure) => failure.Message;

    /// <summary>Closes the connections that are not in use, so that the database can be dropped.</summary>
    Task CloseIdleAsync() => Task.CompletedTask;
}
