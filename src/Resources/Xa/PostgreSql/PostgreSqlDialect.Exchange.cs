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
    private sealed partial class Exchange(DbConnection connection)
    {
        private const string Prepare = "PREPARE TRANSACTION ";
        private const string Standbys = $", {PostgreSqlStandbys.Names}";

        private const string Settings = $"{Standbys}, current_user, session_user, "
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

        /// <summary>Set if the order is PREPARE TRANSACTION: the question also reads <see cref="Session"/>.</summary>
        internal SessionHints? Hints { get; init; }

        internal bool ReadsSettings { get; init; }

        /// <summary>BEGIN follows the order.</summary>
        internal bool Pins { get; init; }

        internal PreparedSession Session { get; private set; }

        private string SessionColumns => Hints is null ? "" : ReadsSettings ? Settings : Standbys;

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
        internal ValueTask RunAsync(string? branch, bool oneByOne, DriverUse use, CancellationToken cancel) =>
            !use.KeepsStatements && IsPlain(branch ?? "")
            && NpgsqlSession.Of(connection) is { IsInTransaction: true } direct
                ? RunDirectlyAsync(direct, branch, oneByOne, use.Blocks, cancel)
                : new ValueTask(new Batch(this, connection, use)
                    .RunAsync(branch is null ? "COMMIT" : WithName(Prepare, branch), oneByOne, cancel));

        /// <summary>The values are the ID and the <see cref="SessionColumns"/>.</summary>
        private void Answered(IReadOnlyList<string?> values, long life)
        {
            _xid = values[0] is { } xid ? ulong.Parse(xid, CultureInfo.InvariantCulture) : 0;
            (IsNumberKnown, Life) = (true, life);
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
