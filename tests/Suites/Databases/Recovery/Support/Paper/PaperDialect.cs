using System.Data;
using System.Data.Common;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases.Tests.Paper;

/// <summary>All that Ccr has to be told of a kind of database.</summary>
internal sealed class PaperDialect : XaDialect
{
    public static PaperDialect Instance { get; } = new();

    public override string Product => "Paper";

    public override string NativeName(XaName name) => name.ToGid();

    public override Task<DbTransaction?> BeginAsync(
        DbConnection connection, string branch, IsolationLevel isolation = IsolationLevel.Unspecified,
        BranchMode mode = BranchMode.ReadWrite, CancellationToken cancel = default)
    {
        Of(connection).Page = [];
        return Task.FromResult<DbTransaction?>(null);
    }

    public override Task<PrepareResult> PrepareAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite,
        CancellationToken cancel = default)
    {
        Of(connection).Ledger.Prepared[branch] = TakePage(connection);
        return Task.FromResult(new PrepareResult(BranchVote.Ready, default, Refusal.None, null));
    }

    public override Task<EndResult> CommitPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndAsync(connection, branch, commits: true);

    public override Task<EndResult> RollbackPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndAsync(connection, branch, commits: false);

    public override Task<OnePhaseResult> CommitOnePhaseAsync(
        DbConnection connection, string branch, BranchMode mode = BranchMode.ReadWrite, DriverUse use = default,
        CancellationToken cancel = default)
    {
        Of(connection).Ledger.Commit(TakePage(connection));
        return Task.FromResult(new OnePhaseResult(OnePhaseOutcome.Committed, default, Refusal.None, null));
    }

    public override Task<EndResult> RollbackAsync(
        DbConnection connection, string branch, CancellationToken cancel = default)
    {
        TakePage(connection);
        return Task.FromResult(Done);
    }

    public override Task<IReadOnlyList<PreparedBranch>> ScanAsync(
        DbConnection connection, CancellationToken cancel = default) =>
        Task.FromResult<IReadOnlyList<PreparedBranch>>(
        [
            .. Of(connection).Ledger.Prepared.Keys.Select(gid => new PreparedBranch(
                gid, XaName.TryParseGid(gid, out XaName? name) ? name : null, null, 0, "", "", true, null)),
        ]);

    public override Task<IReadOnlyList<OrphanDetails>> OrphansAsync(
        DbConnection connection, CancellationToken cancel = default) =>
        Task.FromResult<IReadOnlyList<OrphanDetails>>([]);

    public override ValueTask<int> BackendOfAsync(DbConnection connection, CancellationToken cancel = default) =>
        new(0);

    public override Task<BackendState> StateOfBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default) => Task.FromResult(BackendState.Gone);

    public override Task<bool> EndBackendAsync(
        DbConnection connection, int backend, CancellationToken cancel = default) => Task.FromResult(false);

    public override Task<TransactionFate> SettleAsync(
        DbConnection connection, ulong xid, CancellationToken cancel = default) =>
        Task.FromResult(TransactionFate.Unknown);

    public override Task<IReadOnlyList<RegistrationFinding>> CheckAtRegistrationAsync(
        DbConnection connection, int branches, CancellationToken cancel = default) =>
        Task.FromResult<IReadOnlyList<RegistrationFinding>>([]);

    public override Refusal Translate(Exception exception) => new(RefusalCode.Resource, exception.Message);

    private static EndResult Done => new(BranchEnd.Done, Refusal.None, null);

    private static Task<EndResult> EndAsync(DbConnection connection, string branch, bool commits)
    {
        PaperLedger ledger = Of(connection).Ledger;
        lock (ledger.Prepared)
        {
            if (!ledger.Prepared.TryGetValue(branch, out PaperPage? page))
            {
                return Task.FromResult(new EndResult(BranchEnd.Absent, Refusal.None, null));
            }

            if (commits)
            {
                ledger.Commit(page);
            }

            // As in a real database, a branch stays listed until its changes are visible.
            ledger.Prepared.TryRemove(branch, out _);
        }

        return Task.FromResult(Done);
    }

    private static PaperConnection Of(DbConnection connection) => (PaperConnection)connection;

    private static PaperPage TakePage(DbConnection connection)
    {
        PaperPage page = Of(connection).Page ?? [];
        Of(connection).Page = null;
        return page;
    }
}
