using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>What a database says of itself.</summary>
/// <param name="Place">Where its prepared branches are. A failover behind the same address keeps it.</param>
/// <param name="Origin">Where its decisions are. Each failover and each restore changes it.</param>
internal sealed record DatabaseOrigin(ServerOrigin Place, ServerOrigin Origin);

/// <summary>One of a program's databases, as standalone transactions and their recovery use it.</summary>
internal sealed class StandaloneDatabase(
    DatabaseDefinition definition, DatabaseKind kind, SqlDatabase sql, IDecisionStore decisions, string address)
{
    private ulong _number;

    public DatabaseDefinition Definition => definition;

    public string Name => definition.Name;

    public DatabaseKind Kind => kind;

    public SqlDatabase Database => sql;

    /// <summary>What branch names called it as a decider, when it was last asked.</summary>
    public ulong Number => Volatile.Read(ref _number);

    public async Task<ulong> ReadNumberAsync(CancellationToken cancel)
    {
        ulong number = await sql.Decisions!.IdAsync(Name, cancel).ConfigureAwait(false);
        Volatile.Write(ref _number, number);
        return number;
    }

    public Task<DatabaseOrigin> ReadOriginAsync(CancellationToken cancel) =>
        sql.UseAsync(connection => OriginAsync(connection, cancel), cancel);

    /// <summary>Asks a decider. Null: it has no commit, and may be a copy that has lost one.</summary>
    /// <param name="log">The standalone identity of the transaction.</param>
    /// <param name="action">The key of the decision.</param>
    /// <param name="origin">That of the decider when the transaction began.</param>
    /// <param name="cancel">Ends the wait.</param>
    public Task<bool?> SettleAsync(LogIdentity log, Guid action, ServerOrigin origin, CancellationToken cancel)
    {
        return sql.UseAsync(AskAsync, cancel);

        async Task<bool?> AskAsync(DbConnection connection)
        {
            // A commit is true in every copy. But a clone, at another address, must not end its original's branches.
            ServerOrigin now = (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin;
            if (!await IsOriginalAsync(connection, now).ConfigureAwait(false) && (!now.HasAddressOf(origin)
                || await decisions.ReadAsync(connection, action).ConfigureAwait(false) != true))
            {
                return null;
            }

            if (await decisions.SettleAsync(connection, action, cancel).ConfigureAwait(false))
            {
                return true;
            }

            // Behind a pooler the server can change between two statements.
            now = (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin;
            return await IsOriginalAsync(connection, now).ConfigureAwait(false) ? false : null;
        }

        async Task<bool> IsOriginalAsync(DbConnection connection, ServerOrigin now) => now.IsSameAs(origin)
            || (now.HasAddressOf(origin) && await new TableNumberProof(kind.Standalone!, AssistedName.HashOf(log))
                .HoldsAsync(connection, origin, cancel).ConfigureAwait(false));
    }

    /// <summary>Records a <see cref="TableNumberProof"/>, where the server needs one and allows it.</summary>
    public async Task WriteProofAsync(LogIdentity log, ServerOrigin origin, CancellationToken cancel)
    {
        TableNumberProof proof = new(kind.Standalone!, AssistedName.HashOf(log));
        if (await sql.UseAsync(InsertOfAsync, cancel).ConfigureAwait(false) is { } insert)
        {
            await WriteAsync(insert, cancel).ConfigureAwait(false);
        }

        // The table may have been replaced since its origin was read.
        async Task<string?> InsertOfAsync(DbConnection connection) =>
            await proof.InsertOfAsync(connection, origin, cancel).ConfigureAwait(false) is { } text
            && (await OriginAsync(connection, cancel).ConfigureAwait(false)).Origin.IsSameAs(origin) ? text : null;
    }

    /// <summary>Ends the open transactions of the processes with these tags.</summary>
    public Task EndSessionsAsync(IEnumerable<string> tags, CancellationToken cancel) => sql.UseAsync(
        async connection =>
        {
            await kind.Store!.EndSessionsAsync(connection, tags, cancel).ConfigureAwait(false);
            return true;
        },
        cancel);

    /// <inheritdoc cref="IDecisions.SweepAsync"/>
    public Task<int> SweepAsync(ulong logHash, string before, Guid[] prepared, CancellationToken cancel) =>
        sql.UseAsync(connection => decisions.SweepAsync(connection, logHash, before, prepared, "", cancel), cancel);

    public Task WriteAsync(string statement, CancellationToken cancel) => sql.UseAsync(
        async connection =>
        {
            await Sql.CommitAsync(connection, kind.Standalone!.Begin + statement + kind.Standalone.Commit, cancel)
                .ConfigureAwait(false);
            return true;
        },
        cancel);

    private async Task<DatabaseOrigin> OriginAsync(DbConnection connection, CancellationToken cancel)
    {
        (string identity, string machine, string table) = (await Sql.RowsAsync(
            connection, kind.Standalone!.Origin, row => (row.Text(0), row.Text(1), row.Text(2)), cancel)
            .ConfigureAwait(false))[0];
        int? timeline = null;
        try
        {
            timeline = (await kind.Dialect.LifeAsync(connection, cancel).ConfigureAwait(false))?.Timeline;
        }
        catch (DbException e) when (XaDialect.IsAnswer(e, connection) && !e.IsTransient)
        {
            // Some cloud databases reject the WAL functions.
        }

        return new DatabaseOrigin(
            ServerOrigin.Of(identity, machine, address),
            ServerOrigin.Of($"{identity}/{table}/{timeline}", machine, address));
    }
}
