using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    /// <summary>
    /// The question for the number, and the life in which the server gave it, and the order behind it, in one round
    /// trip.
    /// </summary>
    private sealed class Exchange(DbConnection connection)
    {
        private const string Question = $"{XidQuestion}, {PostgreSqlDialect.Life}";

        private const string QuestionWithStandbys = $"{Question}, {PostgreSqlStandbys.Names}";

        private const string QuestionWithSettings =
            $"{QuestionWithStandbys}, current_user, session_user, "
            + "pg_catalog.current_setting('synchronous_commit'), pg_catalog.current_setting('client_min_messages')";

        private readonly int _backend = DriverTraits.BackendOf(connection);
        private ulong _xid;

        internal BranchNote Note => new(_backend, _xid);

        internal long Life { get; private set; }

        /// <summary>
        /// False until the question was answered; then 0 means that no row was written. There may be a NOTIFY, which
        /// gets its number in COMMIT.
        /// </summary>
        internal bool IsNumberKnown { get; private set; }

        internal DriverUse Use { get; init; }

        /// <summary>Set if the order is PREPARE TRANSACTION: the question also reads <see cref="Session"/>.</summary>
        internal SessionHints? Hints { get; init; }

        internal bool ReadsSettings { get; init; }

        /// <summary>BEGIN follows the order.</summary>
        internal bool Pins { get; init; }

        internal PreparedSession Session { get; private set; }

        private string Asked => Hints is null ? Question : ReadsSettings ? QuestionWithSettings : QuestionWithStandbys;

        /// <summary>
        /// True when the server ended the session in place of an answer to the question: it never read the order. A
        /// pooler may say the same of a session whose last answer it lost, and so does not count.
        /// </summary>
        internal bool IsEndedBefore(Exception e) => connection.State != ConnectionState.Open
            && (Sql.WasNotSent(e) || (!IsNumberKnown && DriverTraits.IsServersOwn(e)));

        internal async Task RunAsync(string order, bool oneByOne, CancellationToken cancel)
        {
            if (!connection.CanCreateBatch)
            {
                await AskAloneAsync(cancel).ConfigureAwait(false);
                await Sql.CommitAsync(connection, order, cancel, Use.Blocks).ConfigureAwait(false);
                return;
            }

            using DbBatch batch = Sql.BatchOf(connection, StatementsFor(order));
            if (oneByOne)
            {
                DriverTraits.AnswerOneByOne(batch);
            }

            if (Use.KeepsStatements)
            {
                await PrepareAsync(batch, cancel).ConfigureAwait(false);
            }

            await Sql.CommitAsync(connection, batch, () => ExecuteAsync(batch), cancel).ConfigureAwait(false);
        }

        /// <summary>
        /// PostgreSQL 18 makes a batch an implicit transaction, which PREPARE accepts. So its success would not prove
        /// that the branch was still open. SAVEPOINT fails there.
        /// </summary>
        private string[] StatementsFor(string order) =>
            (Hints is not null && string.CompareOrdinal(connection.ServerVersion, "18") >= 0, Pins) switch
            {
                (false, false) => [Asked, order],
                (false, true) => [Asked, order, "BEGIN"],
                (true, false) => [Asked, "SAVEPOINT ccr", order],
                (true, true) => [Asked, "SAVEPOINT ccr", order, "BEGIN"],
            };

        private async Task ExecuteAsync(DbBatch batch)
        {
            // Also where the thread waits: for a synchronous call Npgsql has another thread send all but the first
            // statement, and the order leaves later.
            Task<DbDataReader> asked = batch.ExecuteReaderAsync(CancellationToken.None);
            if (Use.Blocks)
            {
                Read(Blocking.Run(new ValueTask<DbDataReader>(asked)));
            }
            else
            {
                await ReadAsync(await asked.ConfigureAwait(false), CancellationToken.None).ConfigureAwait(false);
            }
        }

        private async Task AskAloneAsync(CancellationToken cancel)
        {
            using DbCommand command = Sql.CommandOf(connection, Asked);
            if (Use.Blocks)
            {
                Read(command.ExecuteReader());
            }
            else
            {
                await ReadAsync(await command.ExecuteReaderAsync(cancel).ConfigureAwait(false), cancel)
                    .ConfigureAwait(false);
            }
        }

        /// <summary>For good: where the connection has the statements already, nothing is sent.</summary>
        private Task PrepareAsync(DbBatch batch, CancellationToken cancel)
        {
            if (!Use.Blocks)
            {
                return batch.PrepareAsync(cancel);
            }

            batch.Prepare();
            return Task.CompletedTask;
        }

        // Each result is waited for: an error of the order stands in the last.
        private async Task ReadAsync(DbDataReader reader, CancellationToken cancel)
        {
            await using (reader.ConfigureAwait(false))
            {
                await reader.ReadAsync(cancel).ConfigureAwait(false);
                Answered(reader);
                while (await reader.NextResultAsync(cancel).ConfigureAwait(false))
                {
                    // The next one.
                }
            }
        }

        private void Read(DbDataReader reader)
        {
            using (reader)
            {
                reader.Read();
                Answered(reader);
                while (reader.NextResult())
                {
                    // The next one.
                }
            }
        }

        private void Answered(DbDataReader row)
        {
            _xid = row.IsDBNull(0) ? 0 : Convert.ToUInt64(row.GetValue(0), CultureInfo.InvariantCulture);
            IsNumberKnown = true;
            Life = LifeOf(row.GetValue(1));
            if (Hints is null)
            {
                return;
            }

            bool hasStandbys = row.GetString(2) != "";
            bool hasOtherRole = ReadsSettings && row.GetString(3) != row.GetString(4);
            bool isUnsure = !ReadsSettings || row.GetString(5) is "off" or "local" || row.GetString(6) == "error";
            Session = new PreparedSession(Pins, hasOtherRole, hasStandbys && isUnsure) { Hints = Hints };
            if (hasStandbys)
            {
                Hints.ReadsSettings = true;
            }
        }
    }
}
