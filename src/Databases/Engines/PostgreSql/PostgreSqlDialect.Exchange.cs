using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Ccr.Resources.Xa;

public sealed partial class PostgreSqlDialect
{
    /// <summary>
    /// A query for the transaction's ID and the server's start time, and then PREPARE TRANSACTION or COMMIT. Both take
    /// one round trip.
    /// </summary>
    private sealed class Exchange(DbConnection connection)
    {
        private const string Prepare = "PREPARE TRANSACTION ";
        private const string Standbys = $", {PostgreSqlStandbys.Names}", Wal = $", {WritesEnd}";

        private const string Flush = $", {PostgreSqlStandbys.Forced}";
        private const string Receivers = $", {PostgreSqlStandbys.Senders}";
        private const string Settings = $"{Standbys}, current_user, session_user, "
            + "pg_catalog.current_setting('synchronous_commit'), pg_catalog.current_setting('client_min_messages')";

        /// <summary>The text of a timestamp would depend on the session's settings.</summary>
        private const string Server =
            $", pg_catalog.encode(pg_catalog.timestamptz_send({PostgreSqlDialect.Life}), 'hex'), "
            + "pg_catalog.pg_backend_pid()";

        private static readonly long EpochTicks = new DateTime(2000, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;

        /// <summary>By the columns of the session, and then without and with those of the server.</summary>
        private static readonly string[][] Questions =
        [
            [XidQuestion, XidQuestion + Server],
            [XidQuestion + Standbys, XidQuestion + Standbys + Server],
            [XidQuestion + Settings, XidQuestion + Settings + Server],
            [XidQuestion + Wal, XidQuestion + Wal + Server],
        ];

        private readonly int _backend = DriverTraits.BackendOf(connection);
        private CommitSender? _sender;
        private ulong _xid;

        internal BranchNote Note => new(_backend, _xid);

        internal long Life { get; private set; }

        /// <summary>
        /// False until the question was answered; then 0 means that no row was written. There may be a NOTIFY, which
        /// gets its number in COMMIT.
        /// </summary>
        internal bool IsNumberKnown { get; private set; }

        /// <summary>Set if the order is PREPARE TRANSACTION: the question also reads <see cref="Session"/>.</summary>
        internal SessionHints? Hints { get; init; }

        internal bool ReadsSettings { get; init; }

        /// <summary>The order is COMMIT, and the question also reads <see cref="Position"/>.</summary>
        internal bool ReadsPosition { get; init; }

        /// <inheritdoc cref="OnePhaseResult.Position"/>
        internal long Position { get; private set; }

        internal bool ReadsSenders { get; init; }

        /// <inheritdoc cref="OnePhaseResult.Senders"/>
        internal string? Senders { get; private set; }

        /// <inheritdoc cref="DriverUse.Flushes"/>
        internal bool Flushes { get; init; }

        /// <summary>BEGIN follows the order.</summary>
        internal bool Pins { get; init; }

        internal PreparedSession Session { get; private set; }

        /// <summary>
        /// True when the server ended the session in place of an answer to the question: it never read the order. A
        /// pooler may say the same of a session whose last answer it lost, and so does not count.
        /// </summary>
        internal bool IsEndedBefore(Exception e) => connection.State != ConnectionState.Open
            && (Sql.WasNotSent(e) || (!IsNumberKnown && DriverTraits.IsServersOwn(e)));

        /// <summary>Prepares the branch, or commits if that is null. Call <see cref="Finish"/> afterwards.</summary>
        /// <param name="branch">The name for PREPARE TRANSACTION.</param>
        /// <param name="oneByOne">The question gets a response of its own, which a later failure cannot lose.</param>
        /// <param name="use">How the driver is called.</param>
        /// <param name="cancel">Ends the wait.</param>
        internal ValueTask RunAsync(string? branch, bool oneByOne, DriverUse use, CancellationToken cancel)
        {
            // Several statements form an implicit transaction, which PREPARE accepts. Its success would then not prove
            // that the branch was open. The direct sender knows that. A batch has the problem since PostgreSQL 18, and
            // SAVEPOINT fails there.
            _sender = !use.KeepsStatements && CommitStatement.IsPlain(branch ?? "")
                && NpgsqlSession.Of(connection) is { IsInTransaction: true } direct ? direct : new CommandSender();
            bool needsSavepoint = _sender is CommandSender && branch is not null && connection.CanCreateBatch
                && string.CompareOrdinal(connection.ServerVersion, "18") >= 0;
            int columns = ReadsPosition ? 3 : Hints is null ? 0 : ReadsSettings ? 2 : 1;
            string question = !Flushes && !ReadsSenders ? Questions[columns][_sender.Life == 0 ? 1 : 0] : string.Concat(
                Questions[columns][0], Flushes ? Flush : "", ReadsSenders ? Receivers : "",
                _sender.Life == 0 ? Server : "");
            ReadOnlySpan<CommitStatement> statements =
            [
                new(question) { HasRow = true },
                needsSavepoint ? "SAVEPOINT ccr" : null,
                branch is null ? "COMMIT" : new CommitStatement(Prepare, branch),
                Pins ? "BEGIN" : null,
            ];
            return _sender.SendAsync(connection, statements, oneByOne, use, cancel);
        }

        /// <summary>Takes the answer to the question if it has arrived, also after an error.</summary>
        internal void Finish()
        {
            if (_sender is not { Values: [_, ..] values } sender)
            {
                return;
            }

            (Life, _sender) = (sender.Life, null);
            Senders = ReadsSenders ? values[Life == 0 ? ^3 : ^1] : null;
            if (Life == 0)
            {
                long microseconds = long.Parse(values[^2]!, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                Life = EpochTicks + (microseconds * TimeSpan.TicksPerMicrosecond);

                // A connection without a pooler ends with its server, so it need not be asked again.
                sender.Life = int.Parse(values[^1]!, CultureInfo.InvariantCulture) == _backend ? Life : 0;
            }

            _xid = values[0] is { } xid ? ulong.Parse(xid, CultureInfo.InvariantCulture) : 0;
            IsNumberKnown = true;
            Position = ReadsPosition && _xid != 0 ? long.Parse(values[1]!, CultureInfo.InvariantCulture) : 0;
            if (Hints is null)
            {
                return;
            }

            bool hasStandbys = values[1] != "";
            bool hasOtherRole = ReadsSettings && values[2] != values[3];
            bool isUnsure = !ReadsSettings || values[4] is "off" or "local" || values[5] == "error";
            Session = new PreparedSession(Pins, hasOtherRole, hasStandbys && isUnsure) { Hints = Hints };
            if (hasStandbys)
            {
                Hints.ReadsSettings = true;
            }
        }
    }
}
