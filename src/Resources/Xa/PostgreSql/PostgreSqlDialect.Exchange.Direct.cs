using System.Globalization;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    /// <content>The exchange as simple queries. It is used only while the transaction is known to be open.</content>
    private sealed partial class Exchange
    {
        /// <summary>The text of a timestamp would depend on the session's settings.</summary>
        private const string ServerColumns =
            $", pg_catalog.encode(pg_catalog.timestamptz_send({PostgreSqlDialect.Life}), 'hex'), "
            + "pg_catalog.pg_backend_pid()";

        private static readonly long EpochTicks = new DateTime(2000, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;

        private static readonly SimpleQueries Commit = SimpleQueries.Of("COMMIT");
        private static readonly SimpleQueries QuestionThenCommit = SimpleQueries.Of(XidQuestion).Then(Commit);

        private NpgsqlSession? _direct;

        /// <summary>Takes the answer to the question if it has arrived, also after an error.</summary>
        internal void Finish()
        {
            if (_direct is not { Values: [_, ..] values } session)
            {
                return;
            }

            long life = session.Life;
            if (life == 0)
            {
                long microseconds = long.Parse(values[^2]!, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                life = EpochTicks + (microseconds * TimeSpan.TicksPerMicrosecond);

                // A connection without a pooler ends with its server, so it need not be asked again.
                session.Life = int.Parse(values[^1]!, CultureInfo.InvariantCulture) == _backend ? life : 0;
            }

            _direct = null;
            Answered(values, life);
        }

        private ValueTask RunDirectlyAsync(
            NpgsqlSession session, string? branch, bool oneByOne, bool blocks, CancellationToken cancel)
        {
            _direct = session;
            string server = session.Life == 0 ? ServerColumns : "";
            SimpleQueries queries = branch is not null
                ? SimpleQueries.Of(XidQuestion, SessionColumns, server, $";{Prepare}'", branch, Pins ? "';BEGIN" : "'")
                : !oneByOne ? SimpleQueries.Of(XidQuestion, server, ";COMMIT")
                : server == "" ? QuestionThenCommit
                : SimpleQueries.Of(XidQuestion, server).Then(Commit);
            return session.CommitAsync(connection, queries, blocks, cancel);
        }
    }
}
