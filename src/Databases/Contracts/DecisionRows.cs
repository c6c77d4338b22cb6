using System.Data.Common;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Reads a table of decisions without writing an abort marker (ADR 0012). A row with "committed" is true for any
/// reader. A missing row proves nothing, because the action's log may have decided.
/// </summary>
/// <param name="table">The table, as statements name it.</param>
/// <param name="inCatalog">The condition that finds the table in information_schema.tables.</param>
/// <param name="collation">
/// A collation that compares text by its bytes. Null if the key's own collation does that.
/// </param>
internal sealed class DecisionRows(string table, string inCatalog, string? collation)
{
    /// <summary>Returns the actions among <paramref name="actions"/> that the database has committed.</summary>
    public async Task<IReadOnlyList<Guid>> CommittedAsync(
        DbConnection connection, IEnumerable<Guid> actions, CancellationToken cancel) =>
        await TableExistsAsync(connection, cancel).ConfigureAwait(false)
            ? await Sql.RowsAsync(
                connection,
                $"SELECT concat(action, '') FROM {table} WHERE committed "
                + $"AND action IN ('{string.Join("','", actions)}')",
                row => Guid.Parse(row.Text(0)), cancel).ConfigureAwait(false)
            : [];

    /// <summary>True when an action of the manager's log is committed in its epoch, or in a later one.</summary>
    public async Task<bool> HasEpochAsync(DbConnection connection, ManagerIdentity manager, CancellationToken cancel)
    {
        // The epoch is bytes 7 to 9 of the key (AssistedName).
        const string Epoch = "concat(substr(concat(action, ''), 17, 2), substr(concat(action, ''), 20, 4))";
        string bytewise = collation is null ? "" : $" COLLATE {collation}";
        return await TableExistsAsync(connection, cancel).ConfigureAwait(false) && await HasCommitsAsync(
                connection, AssistedName.HashOf(manager.Log), $"AND {Epoch}{bytewise} >= '{manager.Epoch:x6}' ", cancel)
                .ConfigureAwait(false);
    }

    /// <summary>True if a log has a commit decision that meets a further condition. The table has to exist.</summary>
    public async Task<bool> HasCommitsAsync(
        DbConnection connection, ulong logHash, string condition, CancellationToken cancel)
    {
        (Guid first, Guid last) = AssistedName.RangeOf(logHash);
        return await Sql.ScalarAsync(
            connection,
            $"SELECT 1 FROM {table} WHERE action BETWEEN '{first}' AND '{last}' AND committed {condition}LIMIT 1",
            cancel).ConfigureAwait(false) is not null;
    }

    private async Task<bool> TableExistsAsync(DbConnection connection, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, $"SELECT 1 FROM information_schema.tables WHERE {inCatalog}", cancel)
            .ConfigureAwait(false) is not null;
}
