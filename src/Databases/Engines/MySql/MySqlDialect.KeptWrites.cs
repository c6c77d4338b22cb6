using System.Data.Common;
using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

// MyISAM, Aria and MEMORY tables keep the writes of a branch that is rolled back. The server only warns of that.
public sealed partial class MySqlDialect
{
    private const long IncompleteRollback = 1196;

    private const string TablesWithoutTransactions = """
        SELECT CONCAT(table_name, ' (', engine, ')') FROM information_schema.tables
        WHERE table_schema = DATABASE() AND table_type <> 'TEMPORARY'
            AND engine IN (SELECT engine FROM information_schema.engines WHERE transactions = 'NO')
        ORDER BY table_name LIMIT 5
        """;

    private const string TemporaryTablesCreated = "SHOW SESSION STATUS LIKE 'Com_create_temporary_table'";

    private static readonly ConditionalWeakTable<DbConnection, Refusal> KeptWrites = [];

    internal override bool MayKeepWrites => true;

    internal override Refusal? KeptWritesOf(DbConnection connection) =>
        KeptWrites.TryGetValue(connection, out Refusal? why) ? why : null;

    internal override async Task LookForKeptWritesAsync(DbConnection connection, CancellationToken cancel)
    {
        List<string> tables = [];
        bool isIncomplete = false;
        try
        {
            isIncomplete = (await Sql.RowsAsync(connection, "SHOW WARNINGS", static r => r.Number(1), cancel)
                .ConfigureAwait(false)).Contains(IncompleteRollback);
            if (isIncomplete)
            {
                tables = await Sql.RowsAsync(connection, TablesWithoutTransactions, static r => r.Text(0), cancel)
                    .ConfigureAwait(false);

                // MariaDB gives the same warning for a temporary table, which ends with the session.
                isIncomplete = tables is not [] || await Sql
                    .RowsAsync(connection, TemporaryTablesCreated, static r => r.Number(1), cancel)
                    .ConfigureAwait(false) is not [> 0];
            }
        }
        catch (Exception e) when (IsOfDriver(e) || e is OperationCanceledException)
        {
            // The session is lost, or has an open reader. A warning that was read still counts.
        }

        if (isIncomplete)
        {
            KeptWrites.AddOrUpdate(connection, new Refusal(RefusalCode.EffectOutside,
                "The rollback is incomplete, because a non-transactional table has kept its changes (warning 1196). "
                + "Correct the data before you retry, and convert MyISAM, Aria and MEMORY tables to InnoDB"
                + (tables is [] ? "." : $", such as {string.Join(", ", tables)}.")));
        }
    }
}
