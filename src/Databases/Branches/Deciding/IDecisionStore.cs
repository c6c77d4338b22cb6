using System.Data.Common;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>What a refused decision says about the table.</summary>
internal enum TableFault
{
    /// <summary>Nothing: the transaction was refused for a reason of its own.</summary>
    None,

    /// <summary>It is gone.</summary>
    Missing,

    /// <summary>The transaction may not write to it.</summary>
    Denied,
}

/// <summary>
/// The table of decisions in one database (ADR 0012), whatever its kind. <see cref="DecisionTable"/> says what each
/// method promises; they throw what the driver throws.
/// </summary>
internal interface IDecisionStore
{
    /// <inheritdoc cref="DecisionTableSetup.ProvideAsync"/>
    Task<string?> ProvideAsync(DbConnection connection, bool isAskedFor);

    /// <summary>True if the table exists now, and the user may be able to write a mark there.</summary>
    Task<bool> ProvideForMarksAsync(DbConnection connection, bool mayCreate);

    /// <summary>Writes or renews a <see cref="ProcessMark"/>, and deletes the marks that are no longer kept.</summary>
    Task WriteMarkAsync(DbConnection connection, Guid key, int ageSeconds);

    /// <summary>True if the table exists, and the user may read it.</summary>
    Task<bool> MayReadAsync(DbConnection connection, CancellationToken cancel);

    /// <summary>The keys of the rows in a range that are not "committed", such as stamps and proofs.</summary>
    Task<List<Guid>> ReadKeysAsync(DbConnection connection, (Guid First, Guid Last) range, CancellationToken cancel);

    /// <summary>Deletes and adds such rows in one transaction. It can be repeated.</summary>
    Task ChangeKeysAsync(DbConnection connection, Guid[] added, Guid[] deleted, CancellationToken cancel);

    /// <summary>Replaces one such row. Returns false, and adds nothing, if the row is missing.</summary>
    Task<bool> ReplaceKeyAsync(DbConnection connection, Guid old, Guid key, CancellationToken cancel);

    /// <summary>What names of branches call the database; 0: it has decided nothing.</summary>
    Task<ulong> IdentityAsync(DbConnection connection, string name, CancellationToken cancel);

    /// <summary>Where the number can change while the table stays: see <see cref="FormerIdentities"/>.</summary>
    Task RecordIdentityAsync(DbConnection connection, string name, LogIdentity? slot, ulong number) =>
        Task.CompletedTask;

    /// <inheritdoc cref="FormerIdentities.DeleteAsync"/>
    Task DeleteIdentitiesAsync(
        DbConnection connection, string name, LogIdentity slot, Func<bool> isFree, CancellationToken cancel) =>
        Task.CompletedTask;

    Task<IReadOnlyList<ulong>> RecordedIdentitiesAsync(
        DbConnection connection, string name, CancellationToken cancel) => Task.FromResult<IReadOnlyList<ulong>>([]);

    /// <summary>Commits a branch together with its row, or declines to. Never throws.</summary>
    ValueTask<OnePhaseResult> DecideAsync(
        DbConnection connection, string branch, Guid action, DriverUse use, CancellationToken cancel);

    TableFault FaultOf(Exception? refusal);

    Task<bool> SettleAsync(DbConnection connection, Guid action, CancellationToken cancel);

    /// <summary>Whether the action's row says "committed"; null without a row. Decides nothing.</summary>
    Task<bool?> ReadAsync(DbConnection connection, Guid action);

    Task<string?> ClockAsync(DbConnection connection, CancellationToken cancel);

    Task<int> SweepAsync(
        DbConnection connection, ulong logHash, string before, IEnumerable<Guid> prepared, string own,
        CancellationToken cancel);
}
