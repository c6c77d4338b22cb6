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
        private DbBatch _batch = null!;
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

        internal Task RunAsync(string order, bool oneByOne, CancellationToken cancel)
        {
            if (!connection.CanCreateBatch)
            {
                return RunApartAsync(order, cancel);
            }

            _batch = BatchFor(order);
            if (oneByOne)
            {
                DriverTraits.AnswerOneByOne(_batch);
            }

            return Use.KeepsStatements
                ? RunPreparedAsync(cancel)
                : Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel);
        }

        /// <summary>
        /// PostgreSQL 18 makes a batch an implicit transaction, which PREPARE accepts. So its success would not prove
        /// that the branch was still open. SAVEPOINT fails there.
        /// </summary>
        private DbBatch BatchFor(string order) =>
            (Hints is not null && string.CompareOrdinal(connection.ServerVersion, "18") >= 0, Pins) switch
            {
                (false, false) => Sql.BatchOf(connection, Asked, order),
                (false, true) => Sql.BatchOf(connection, Asked, order, "BEGIN"),
                (true, false) => Sql.BatchOf(connection, Asked, "SAVEPOINT ccr", order),
                (true, true) => Sql.BatchOf(connection, Asked, "SAVEPOINT ccr", order, "BEGIN"),
            };

        private Task ExecuteAsync()
        {
            // Also where the thread waits: for a synchronous call Npgsql has another thread send all but the first
            // statement, and the order leaves later.
            Task<DbDataReader> asked = _batch.ExecuteReaderAsync(CancellationToken.None);
            if (Use.Blocks)
            {
                Read(Blocking.Run(new ValueTask<DbDataReader>(asked)));
                return Task.CompletedTask;
            }

            return ReadAsync(asked, CancellationToken.None);
        }

        /// <summary>For a driver without batches.</summary>
        private async Task RunApartAsync(string order, CancellationToken cancel)
        {
            using (DbCommand command = Sql.CommandOf(connection, Asked))
            {
                if (Use.Blocks)
                {
                    Read(command.ExecuteReader());
                }
                else
                {
                    await ReadAsync(command.ExecuteReaderAsync(cancel), cancel).ConfigureAwait(false);
                }
            }

            await Sql.CommitAsync(connection, order, cancel, Use.Blocks).ConfigureAwait(false);
        }

        /// <summary>Where the connection has the statements already, nothing is sent to prepare them.</summary>
        private async Task RunPreparedAsync(CancellationToken cancel)
        {
            if (Use.Blocks)
            {
                _batch.Prepare();
            }
            else
            {
                await _batch.PrepareAsync(cancel).ConfigureAwait(false);
            }

            await Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel).ConfigureAwait(false);
        }

        // Each result is waited for: an error of the order stands in the last.
        private async Task ReadAsync(Task<DbDataReader> asked, CancellationToken cancel)
        {
            DbDataReader reader = await asked.ConfigureAwait(false);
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
