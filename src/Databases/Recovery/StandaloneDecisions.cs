using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// A database's decisions about transactions without the log (ADR 0031). No log shows whether a missing decision was
/// lost. So a missing decision counts as a rollback only while the database still has the origin in the branch's name.
/// </summary>
internal sealed class StandaloneDecisions(SqlDatabase sql)
{
    private readonly StandaloneSql _statements = sql.Kind.Standalone!;

    public SqlDatabase Database => sql;

    /// <summary>Returns the origin of the database's prepared branches, and the origin of its decisions.</summary>
    public Task<(ServerOrigin Place, ServerOrigin Origin)> ReadOriginAsync(CancellationToken cancel) =>
        sql.UseAsync(connection => OriginAsync(connection, cancel), cancel);

    /// <summary>
    /// Gets the outcome from the decider. Returns null if the decider has no commit, and may be a copy that has lost
    /// the commit.
    /// </summary>
    /// <param name="log">The identity under which the transaction ran without the log.</param>
    /// <param name="action">The key of the decision.</param>
    /// <param name="origin">The decider's origin when the transaction began.</param>
    /// <param name="cancel">Ends the wait.</param>
    public Task<bool?> SettleAsync(LogIdentity log, Guid action, ServerOrigin origin, CancellationToken cancel)
    {
        return sql.UseAsync(QueryAsync, cancel);

        async Task<bool?> QueryAsync(DbConnection connection)
        {
            // A commit is true in every copy. But a clone, at another address, must not end its original's branches.
            ServerOrigin now = (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin;
            if (!await IsOriginalAsync(connection, now).ConfigureAwait(false) && (!now.HasAddressOf(origin)
                || await sql.Store!.ReadAsync(connection, action).ConfigureAwait(false) != true))
            {
                return null;
            }

            if (await sql.Standbys.ConfirmAsync(connection, sql.Store!.SettleAsync(connection, action, cancel), cancel)
                .ConfigureAwait(false))
            {
                return true;
            }

            // Behind a pooler the server can change between two statements.
            now = (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin;
            return await IsOriginalAsync(connection, now).ConfigureAwait(false) ? false : null;
        }

        async Task<bool> IsOriginalAsync(DbConnection connection, ServerOrigin now) => now.IsSameAs(origin)
            || (now.HasAddressOf(origin) && await new TableNumberProof(_statements, AssistedName.HashOf(log))
                .HoldsAsync(connection, origin, cancel).ConfigureAwait(false));
    }

    /// <summary>Records a <see cref="TableNumberProof"/>, where the server needs one and allows it.</summary>
    public async Task WriteProofAsync(LogIdentity log, ServerOrigin origin, CancellationToken cancel)
    {
        TableNumberProof proof = new(_statements, AssistedName.HashOf(log));
        if (await sql.UseAsync(InsertOfAsync, cancel).ConfigureAwait(false) is { } insert)
        {
            await WriteAsync(insert, cancel).ConfigureAwait(false);
        }

        // The table may have been replaced since its origin was read.
        async Task<string?> InsertOfAsync(DbConnection connection) =>
            await proof.InsertOfAsync(connection, origin, cancel).ConfigureAwait(false) is { } text
            && (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin.IsSameAs(origin) ? text : null;
    }

    public Task WriteAsync(string statement, CancellationToken cancel) => sql.RunAsync(
        connection => Sql.CommitAsync(connection, _statements.Begin + statement + _statements.Commit, cancel), cancel);

    private async Task<(ServerOrigin Place, ServerOrigin Origin)> OriginAsync(
        DbConnection connection, CancellationToken cancel)
    {
        (ServerFacts facts, string table) = await sql.Kind.Store!.Facts
            .ReadAsync(connection, $"({_statements.TableIdentity})", cancel).ConfigureAwait(false);
        ServerLife? life = await WalFunctions
            .UnlessRejectedAsync(connection, sql.Kind.Dialect.LifeAsync(connection, cancel), cancel)
            .ConfigureAwait(false);
        return (facts.BranchOrigin(sql.Address), facts.DecisionOrigin(table, life?.Timeline, sql.Address));
    }
}
