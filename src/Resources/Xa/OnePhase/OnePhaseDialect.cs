using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Stands for a <see cref="DecisionDialect"/> where the released API has an <see cref="XaDialect"/>. Its branches are
/// ended by their <see cref="LocalSession"/>, and no manager scans its databases.
/// </summary>
internal sealed class OnePhaseDialect(DecisionDialect local) : XaDialect
{
    public override string Product => local.Product;

    internal override DecisionDialect Local => local;

    internal override string? ApplicationTableQuery => local.ApplicationTableQuery;

    private NotSupportedException Unsupported => new($"{Product} takes part only with a local transaction.");

    public override string NativeName(XaName name) => "";

    public override async Task<DbTransaction?> BeginAsync(
        DbConnection connection, string branch, IsolationLevel isolation = IsolationLevel.Unspecified,
        BranchMode mode = BranchMode.ReadWrite, CancellationToken cancel = default) =>
        await local.BeginAsync(connection, isolation, mode, cancel).ConfigureAwait(false);

    public override Refusal Translate(Exception exception) => new(
        TransientErrors.IsConflict(exception) ? RefusalCode.Deadlock
        : TransientErrors.IsTransient(exception) ? RefusalCode.RetryLater
        : RefusalCode.Resource,
        exception.Message);

    /// <summary>A pooled connection may be broken, so this needs a round trip.</summary>
    public override async Task RequirePrimaryAsync(DbConnection connection, CancellationToken cancel = default) =>
        await (await local.BeginAsync(connection, IsolationLevel.ReadCommitted, BranchMode.ReadOnly, cancel)
            .ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);

    public override Task<bool> EndBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default) => Task.FromResult(false);

    public override Task<OnePhaseResult> CommitOnePhaseAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite, DriverUse use = default,
        CancellationToken cancel = default) => throw Unsupported;

    public override Task<EndResult> RollbackAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) => throw Unsupported;

    public override Task<PrepareResult> PrepareAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite,
        CancellationToken cancel = default) => throw Unsupported;

    public override Task<EndResult> CommitPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) => throw Unsupported;

    public override Task<EndResult> RollbackPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) => throw Unsupported;

    public override Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, CancellationToken cancel = default) => throw Unsupported;

    public override Task<IReadOnlyList<OrphanDetails>> OrphansAsync(
        DbConnection connection, CancellationToken cancel = default) => throw Unsupported;

    public override ValueTask<int> BackendOfAsync(DbConnection connection, CancellationToken cancel = default) =>
        throw Unsupported;

    public override Task<BackendState> StateOfBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default) => throw Unsupported;

    public override Task<TransactionFate> SettleAsync(
        DbConnection connection, ulong xid, CancellationToken cancel = default) => throw Unsupported;

    public override Task<IReadOnlyList<RegistrationFinding>> CheckAtRegistrationAsync(
        DbConnection connection, int branches, CancellationToken cancel = default) => throw Unsupported;
}
