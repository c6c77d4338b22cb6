using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    private const string StandbysFirst = "on standbys first, because they stop replicating if the primary's value is "
        + "higher";

    private const string PrepareIsOff = "PostgreSQL has prepared transactions switched off. Set "
        + "max_prepared_transactions to at least the number of connections in distributed transactions, then restart "
        + $"it; {StandbysFirst}.";

    private const string UseManagedWork =
        "Do it outside the transaction, or in a transaction that has only this branch.";

    /// <summary>What PREPARE TRANSACTION refuses (SQLSTATE 0A000), by a word of its message.</summary>
    private static readonly (string Word, string Sentence)[] Unpreparable =
    [
        ("temporary", "The branch used a temporary table, and PostgreSQL cannot prepare such a transaction. Use an "
            + "ordinary (or unlogged) table, or create and drop the temporary one before the transaction."),
        ("NOTIFY", "The branch executed LISTEN, UNLISTEN or NOTIFY, and PostgreSQL cannot prepare such a transaction. "
            + UseManagedWork),
        ("WITH HOLD", "The branch declared a cursor WITH HOLD, and PostgreSQL cannot prepare such a transaction. Read "
            + "it to its end with an ordinary cursor."),
        ("exported snapshots", "The branch exported a snapshot, and PostgreSQL cannot prepare such a transaction. "
            + UseManagedWork),
        ("session-level", "The branch holds an advisory lock both for its session and for its transaction, and "
            + "PostgreSQL cannot prepare such a transaction. Use only pg_advisory_xact_lock."),
        ("logical replication", "The branch changed logical replication's workers, and PostgreSQL cannot prepare such "
            + "a transaction. " + UseManagedWork),
    ];

    /// <inheritdoc/>
    public override Refusal Translate(Exception exception) => exception is DbException { SqlState: { } state } e
        ? state switch
        {
            "25P02" => new(
                RefusalCode.Resource,
                "An earlier statement of the branch failed, so its transaction can only be rolled back. Roll back when "
                + "a statement fails, or use a savepoint around it."),
            "40001" => new(
                RefusalCode.Deadlock,
                $"PostgreSQL could not serialize the branch with others ({e.Message}). Retry as a new transaction."),
            "40P01" => new(
                RefusalCode.Deadlock,
                $"PostgreSQL chose the branch as the victim of a deadlock ({e.Message}). Retry as a new transaction."),
            "57P01" or "57P02" => new(RefusalCode.AssociationLost, $"PostgreSQL ended the session: {e.Message}"),
            "0A000" => new(RefusalCode.Resource, UnpreparableMessage(e)),
            "55000" => new(RefusalCode.Limit, NotInState(e)),
            "53200" => new(
                RefusalCode.Limit,
                $"PostgreSQL has no room for another prepared transaction ({e.Message}). Look for orphans with 'ccrctl "
                + "orphans', and set max_prepared_transactions to at least the number of connections in distributed "
                + $"transactions, then restart it; {StandbysFirst}."),
            "42710" => new(
                RefusalCode.WrongState,
                $"PostgreSQL already has a prepared transaction of this name ({e.Message}). A branch can be prepared "
                + "only once."),
            "42704" => new(
                RefusalCode.UnknownAction,
                $"PostgreSQL has no prepared transaction of this name ({e.Message}). Somebody has finished it, or it "
                + "was never prepared."),
            NoRight => new(
                RefusalCode.NotPermitted,
                $"PostgreSQL does not permit it ({e.Message}). If that is about a prepared transaction: only a "
                + "superuser, the role that prepared it, and members of that role may finish it. Register the database "
                + "with such a role."),
            NoStatement => new(
                RefusalCode.Resource,
                $"The connection has lost what Ccr had prepared in it ({e.Message}). Leave KeepsStatements off where a "
                + "pooler gives each transaction another session, or where statements run DEALLOCATE or DISCARD."),
            "25001" => new(
                RefusalCode.WrongState,
                $"The connection is inside a transaction ({e.Message}). A prepared transaction is finished on a "
                + "connection that has none."),
            _ when TransientErrors.IsUnavailable(e) => new(
                RefusalCode.AssociationLost, $"The connection to PostgreSQL was lost: {e.Message}"),
            _ => new(RefusalCode.Resource, $"PostgreSQL refused: {e.Message}"),
        }
        : exception is ExplainedException explained
        ? explained.Refusal
        : exception is StandbyException
        ? new(RefusalCode.RetryLater, exception.Message)
        : exception is OperationCanceledException
        ? new(RefusalCode.Timeout, "The wait for PostgreSQL's response was cancelled, so the result is unknown.")
        : ConnectFailure.Is(exception)
        ? new(RefusalCode.AssociationLost, ConnectFailure.TextOf(Product, exception))
        : new(RefusalCode.AssociationLost, $"PostgreSQL's response was lost: {exception.Message}");

    internal override bool MayForbidPrepare(Exception? error) => error is DbException { SqlState: "55000" };

    internal override async Task<string?> WhyNoPrepareAsync(DbConnection connection, CancellationToken cancel) =>
        await Sql.ScalarAsync(connection, "SELECT current_setting('max_prepared_transactions')", cancel)
            .ConfigureAwait(false) is "0" ? PrepareIsOff : null;

    private static string UnpreparableMessage(DbException e) =>
        Array.Find(Unpreparable, one => Says(e, one.Word)).Sentence ?? (Says(e, "another database")
            ? $"The prepared transaction belongs to another database of this cluster ({e.Message}). Finish it over a "
                + "connection to that one."
            : $"PostgreSQL does not support this in a transaction that is to be prepared: {e.Message}");

    private static string NotInState(DbException e) => Says(e, "disabled")
        ? PrepareIsOff
        : Says(e, "busy")
        ? "Another session is finishing the prepared transaction right now. Try again."
        : $"PostgreSQL cannot do this in its current state: {e.Message}";

    // Only the sentence depends on it: where lc_messages is not English, the server's own words are given.
    private static bool Says(DbException e, string word) => e.Message.Contains(word, StringComparison.Ordinal);
}
