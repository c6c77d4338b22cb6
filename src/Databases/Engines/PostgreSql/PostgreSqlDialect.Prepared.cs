using System.Data.Common;
using System.Runtime.CompilerServices;

namespace Ccr.Resources.Xa;

// The second phase.
public sealed partial class PostgreSqlDialect
{
    private const string NoRight = "42501";

    private const string TakeOwnersRole =
        "SELECT pg_catalog.set_config('role', owner::text, false) FROM pg_catalog.pg_prepared_xacts WHERE gid = ";

    /// <inheritdoc/>
    public override async Task<EndResult> CommitPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default)
    {
        EndResult end = await EndPreparedAsync(connection, branch, true, default, cancel).ConfigureAwait(false);
        return end.End == BranchEnd.Done
            ? await EndAsync(() => PostgreSqlStandbys.AwaitIfAnyAsync(connection, cancel)).ConfigureAwait(false)
            : end;
    }

    /// <inheritdoc/>
    public override Task<EndResult> RollbackPreparedAsync(
        DbConnection connection, string branch, CancellationToken cancel = default) =>
        EndPreparedAsync(connection, branch, false, default, cancel).AsTask();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    internal override async ValueTask<EndResult> EndPreparedAsync(
        DbConnection connection, string branch, bool commits, PreparedSession session, CancellationToken cancel)
    {
        try
        {
            try
            {
                await SendEndAsync(connection, branch, commits, session, cancel).ConfigureAwait(false);
            }
            catch (DbException e) when (e.SqlState == NoRight && !session.HasOtherRole && connection.CanCreateBatch)
            {
                session.Hints?.ReadsSettings = true;
                PreparedSession asOwner = session with { IsPinned = false, HasOtherRole = true };
                await SendEndAsync(connection, branch, commits, asOwner, cancel).ConfigureAwait(false);
            }

            if (commits && session.MayMissStandbys)
            {
                await PostgreSqlStandbys.AwaitAsync(connection, cancel).ConfigureAwait(false);
            }

            return EndResult.Done;
        }
        catch (Exception e)
        {
            return EndAfter(Sql.FirstOf(e));
        }
    }

    internal override StandbySql StandbysOf(TimeProvider time) => new PostgreSqlPositions(time);

    internal override Task AwaitStandbysAsync(DbConnection connection, CancellationToken cancel) =>
        PostgreSqlStandbys.AwaitIfAnyAsync(connection, cancel);

    async ValueTask<bool> ISessionDialect.NeedsPinningAsync(DbConnection connection, CancellationToken cancel) =>
        connection.CanCreateBatch && !await KeepsStatementsAsync(connection, cancel).ConfigureAwait(false);

    /// <summary>
    /// A prepared transaction belongs to the role that was current at PREPARE, and no other role may end it. Resetting
    /// the role before PREPARE would change it for deferred triggers. So the session takes the owner's role for this
    /// one statement. All statements are sent together, and the last one runs also after an error: a pooler cannot
    /// hand the session on in between.
    /// </summary>
    private static ValueTask SendEndAsync(
        DbConnection connection, string branch, bool commits, PreparedSession session, CancellationToken cancel)
    {
        string verb = commits ? "COMMIT PREPARED " : "ROLLBACK PREPARED ";
        bool changesRole = session.HasOtherRole && connection.CanCreateBatch;
        CommitSender sender = !changesRole && CommitStatement.IsPlain(branch)
            && NpgsqlSession.Of(connection) is { } direct ? direct : new CommandSender();
        ReadOnlySpan<CommitStatement> statements =
        [
            session.IsPinned ? "ROLLBACK" : null,
            changesRole ? "SELECT pg_catalog.set_config('ccr.role', pg_catalog.current_setting('role'), false)" : null,
            new(changesRole ? TakeOwnersRole : null, branch),
            new(verb, branch),
            changesRole ? "SELECT pg_catalog.set_config('role', pg_catalog.current_setting('ccr.role'), false)" : null,
        ];
        return sender.SendAsync(connection, statements, oneByOne: true, default, cancel);
    }

    private protected override bool IsUnknownBranch(DbException error) => error.SqlState == Undefined;
}
