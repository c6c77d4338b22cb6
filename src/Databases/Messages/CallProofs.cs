using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.Messages;

/// <summary>
/// The rows that decide whether a compensation is delivered (ADR 0050). A transaction adds one row before the message
/// is stored, and another when its call has returned. It only inserts, so a serializable one gets no new conflicts.
/// </summary>
internal sealed class CallProofs(JobTable jobs)
{
    public const int Begun = 0, Returned = 1;

    /// <summary>Stands for the message among the steps. Another replica may have settled it meanwhile.</summary>
    private const int StillUnsettled = 2;

    private readonly MessageSql _sql = jobs.Statements;

    /// <summary>Adds a row in the program's transaction.</summary>
    public Task AddAsync(DbConnection connection, string database, string id, int step, CancellationToken cancel) =>
        MessageSql.NumbersAsync(
            connection, $"INSERT INTO {_sql.PrefixIn(database)}outbox_calls VALUES (@id, {step})", [new("id", id)],
            cancel);

    /// <summary>
    /// Deletes the compensations whose calls have returned and committed, with their proofs. Returns the others.
    /// </summary>
    /// <remarks>A failover that loses the commit loses this later deletion too.</remarks>
    public async Task<List<JobRow>> DropCommittedAsync(
        DbConnection connection, List<JobRow> rows, CancellationToken cancel)
    {
        Parameter[] ids = [.. rows.Select((row, i) => new Parameter($"id{i}", row.Id))];
        HashSet<string> committed = rows is [] ? [] :
        [
            .. await Sql.RowsAsync(
                connection, $"SELECT id FROM {_sql.Calls} WHERE step = {Returned} AND {IsAmong(ids)}",
                static row => MessageSql.TextOf(row, 0)!, cancel, ids).ConfigureAwait(false),
        ];
        if (committed.Count > 0)
        {
            ids = Array.FindAll(ids, id => committed.Contains((string)id.Value!));
            string numbered = jobs.Numbered(rows.Where(row => committed.Contains(row.Id)).Select(row => row.Seq));
            await MessageSql.NumbersAsync(
                connection,
                $"{_sql.BeginSending}; {_sql.Delete(jobs.Name, $"{numbered} AND {IsAmong(ids)}")}; "
                + $"{DeleteProofs(IsAmong(ids))}; COMMIT", ids, cancel).ConfigureAwait(false);
        }

        return rows.FindAll(row => !committed.Contains(row.Id));
    }

    /// <summary>
    /// Lets a compensation run, unless its transaction is open, or has committed the call. The absence of the proof
    /// counts only after the marker's INSERT, which cannot pass an open or prepared transaction.
    /// </summary>
    /// <returns>True if the compensation may run now.</returns>
    public async Task<bool> TryReleaseAsync(DbConnection connection, JobRow row, CancellationToken cancel)
    {
        Parameter[] id = [new("id", row.Id)];
        try
        {
            List<long> steps = await MessageSql.NumbersAsync(
                connection,
                $"{_sql.Begin}; {_sql.BeforeMarker}; "
                + $"INSERT INTO {_sql.Calls} VALUES (@id, {Begun}) {_sql.UnlessPresent("step")}; "
                + $"SELECT step FROM {_sql.Calls} WHERE id = @id; SELECT {StillUnsettled} FROM {jobs.ByNumber} "
                + $"WHERE {jobs.Numbered([row.Seq])} AND id = @id AND lane = '{JobTable.Unsettled}'", id, cancel)
                .ConfigureAwait(false);

            // The transaction has written its first row before the message, so no marker has to stay.
            bool isReleased = steps.Contains(StillUnsettled) && !steps.Contains(Returned);
            await MessageSql.NumbersAsync(
                connection,
                isReleased ? $"{jobs.Settle([row])}; {DeleteProofs("id = @id")}; COMMIT" : "ROLLBACK", id,
                cancel).ConfigureAwait(false);
            return isReleased;
        }
        catch (DbException e) when (_sql.IsLockTimeout(e))
        {
            await Sql.ExecuteAsync(connection, "ROLLBACK", cancel).ConfigureAwait(false);
            return false;
        }
    }

    private static string IsAmong(Parameter[] ids) => $"id IN ({string.Join(", ", ids.Select(id => $"@{id.Name}"))})";

    /// <summary>With whole keys, MySQL locks no neighbouring row, which may belong to an open transaction.</summary>
    private string DeleteProofs(string which) => _sql.Delete(_sql.Calls, $"{which} AND step IN ({Begun}, {Returned})");
}
