using System.Data.Common;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>Decisions in <see cref="DecisionTable"/>.</summary>
internal sealed class PostgreSqlDecisions(
    Func<DbConnection, Guid, DriverUse, CancellationToken, ValueTask<OnePhaseResult>> decide) : IDecisionStore
{
    private const string NoTable = "42P01", NoSchema = "3F000", NoRight = "42501", ReadOnly = "25006";

    public Task<string?> ProvideAsync(DbConnection connection, bool isAskedFor) =>
        DecisionTableSetup.ProvideAsync(connection, isAskedFor);

    public async Task<bool> ProvideForMarksAsync(DbConnection connection, bool mayCreate) =>
        await DecisionTableSetup.IsUsableAsync(connection).ConfigureAwait(false)
        || (mayCreate && await ProvideAsync(connection, isAskedFor: false).ConfigureAwait(false) is null);

    /// <summary>The role may lack the right to update, so the row is replaced.</summary>
    public Task WriteMarkAsync(DbConnection connection, Guid key, int ageSeconds)
    {
        string replace = $"""
            SET LOCAL lock_timeout = '5s';
            DELETE FROM ccr.decisions WHERE {ProcessMark.Rows}
                AND (action = '{key}' OR at < clock_timestamp() - interval '{ProcessMark.KeptSeconds} s');
            INSERT INTO ccr.decisions (action, committed, at, forced)
            VALUES ('{key}', false, clock_timestamp() - interval '{ageSeconds} s', 'mark')
            """;
        return DecisionTable.InTransactionAsync(
            connection, () => Sql.ExecuteAsync(connection, replace, default), default);
    }

    public async Task<bool> MayReadAsync(DbConnection connection, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, FormerIdentities.MayRead, cancel).ConfigureAwait(false) is true;

    public Task<List<Guid>> ReadKeysAsync(
        DbConnection connection, (Guid First, Guid Last) range, CancellationToken cancel) => Sql.RowsAsync(
        connection,
        $"SELECT action FROM ccr.decisions WHERE action BETWEEN '{range.First}' AND '{range.Last}' AND NOT committed",
        static row => row.GetGuid(0), cancel);

    public Task ChangeKeysAsync(DbConnection connection, Guid[] added, Guid[] deleted, CancellationToken cancel)
    {
        string change = string.Join(';', [.. deleted.Order().Select(Deleting), .. added.Order().Select(Adding)]);
        return DecisionTable.InTransactionAsync(connection, () => Sql.ExecuteAsync(connection, change, cancel), cancel);
    }

    public Task<bool> ReplaceKeyAsync(DbConnection connection, Guid old, Guid key, CancellationToken cancel) =>
        DecisionTable.InTransactionAsync(
            connection,
            async () => await Sql.ExecuteAsync(connection, Deleting(old), cancel).ConfigureAwait(false) == 1
                && await Sql.ExecuteAsync(connection, Adding(key), cancel).ConfigureAwait(false) == 1,
            cancel);

    private static string Deleting(Guid key) => $"DELETE FROM ccr.decisions WHERE action = '{key}'";

    private static string Adding(Guid key) => "INSERT INTO ccr.decisions (action, committed, forced) "
        + $"VALUES ('{key}', false, {PostgreSqlStandbys.Forced}) ON CONFLICT (action) DO NOTHING";

    public Task<ulong> IdentityAsync(DbConnection connection, string name, CancellationToken cancel) =>
        DecisionTable.IdentityAsync(connection, name, cancel);

    public ValueTask<OnePhaseResult> DecideAsync(
        DbConnection connection, string branch, Guid action, DriverUse use, CancellationToken cancel) =>
        decide(connection, action, use, cancel);

    public Task RecordIdentityAsync(DbConnection connection, string name, LogIdentity? slot, ulong number) =>
        FormerIdentities.RecordAsync(connection, name, slot, number);

    public Task DeleteIdentitiesAsync(
        DbConnection connection, string name, LogIdentity slot, Func<bool> isFree, CancellationToken cancel) =>
        FormerIdentities.DeleteAsync(connection, name, slot, isFree, cancel);

    public Task<IReadOnlyList<ulong>> RecordedIdentitiesAsync(
        DbConnection connection, string name, CancellationToken cancel) =>
        FormerIdentities.ReadAsync(connection, name, cancel);

    public TableFault FaultOf(Exception? refusal) => FaultIn(refusal);

    public static TableFault FaultIn(Exception? refusal) => (refusal as DbException)?.SqlState switch
    {
        NoTable or NoSchema => TableFault.Missing,
        NoRight or ReadOnly => TableFault.Denied,
        _ => TableFault.None,
    };

    public Task<bool> SettleAsync(DbConnection connection, Guid action, CancellationToken cancel) =>
        DecisionTable.SettleAsync(connection, action, cancel: cancel);

    public async Task<bool?> ReadAsync(DbConnection connection, Guid action) => await Sql.ScalarAsync(
        connection, $"SELECT committed FROM ccr.decisions WHERE action = '{action}'", CancellationToken.None)
        .ConfigureAwait(false) as bool?;

    public Task<string?> ClockAsync(DbConnection connection, CancellationToken cancel) =>
        DecisionTable.ClockAsync(connection, cancel);

    public Task<int> SweepAsync(
        DbConnection connection, ulong logHash, string before, IEnumerable<Guid> prepared, string own,
        CancellationToken cancel) => DecisionTable.SweepRangeAsync(connection, logHash, before, prepared, own, cancel);
}
