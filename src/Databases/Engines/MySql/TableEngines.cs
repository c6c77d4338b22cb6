using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.MySql;

namespace Ccr.Resources.Xa;

/// <summary>
/// Finds out whether a table has transactions. It asks the branch's session with SHOW CREATE TABLE, which resolves the
/// name as the statement will. In MySQL, a query of information_schema would take the transaction's snapshot early.
/// </summary>
internal sealed class TableEngines(TimeProvider time)
{
    /// <summary>How long a table is trusted to keep its engine.</summary>
    private const int TrustedMs = 1_000;

    private const int NoDatabaseRight = 1044, NoTableRight = 1142;

    private volatile Trusted _trusted = new(long.MinValue, []);

    /// <summary>
    /// Returns the engine if it has no transactions. Returns null for any other table, for a view, and for a table that
    /// is missing, or that the user may not inspect.
    /// </summary>
    public async ValueTask<string?> FindWithoutTransactionsAsync(
        DbConnection connection, WrittenTable table, CancellationToken cancel)
    {
        long nowMs = time.NowMs();
        Trusted trusted = _trusted is var last && nowMs < last.UntilMs ? last : _trusted = new(nowMs + TrustedMs, []);
        (string, string) key = (connection.Database, table.Name);
        if (trusted.Tables.ContainsKey(key))
        {
            return null;
        }

        string definition;
        try
        {
            definition = await DefinitionAsync(connection, table.Name, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (DriverTraits.NumberOf(e) is NoDatabaseRight or NoTableRight)
        {
            definition = "";
        }
        catch (DbException e) when (e.SqlState is ['4', '2', ..] or "3D000")
        {
            return null; // the statement will fail for the same name, unless it creates a temporary table first
        }

        string engine = EngineOf(definition);
        if (engine is "" or "InnoDB" || !await LacksTransactionsAsync(connection, engine, cancel).ConfigureAwait(false))
        {
            trusted.Tables[key] = true;
            return null;
        }

        return table.Column is null || HasColumn(definition, table.Column) ? engine : null;
    }

    /// <summary>Empty for a view, and for a temporary table, which ends with its session.</summary>
    private static async Task<string> DefinitionAsync(DbConnection connection, string table, CancellationToken cancel)
    {
        string definition = await ShowAsync().ConfigureAwait(false);
        if (definition is "" || EngineOf(definition) is not "")
        {
            return definition;
        }

        // Modes such as ANSI leave the engine out.
        object? mode = await Sql.ScalarAsync(connection, "SELECT @@session.sql_mode LIMIT 1", cancel)
            .ConfigureAwait(false);
        try
        {
            await Sql.ExecuteAsync(connection, "SET SESSION sql_mode = 'ANSI_QUOTES'", cancel).ConfigureAwait(false);
            return await ShowAsync().ConfigureAwait(false);
        }
        finally
        {
            await Sql.ExecuteAsync(connection, $"SET SESSION sql_mode = '{mode}'", CancellationToken.None)
                .ConfigureAwait(false);
        }

        async Task<string> ShowAsync() =>
            await Sql.RowsAsync(connection, $"SHOW CREATE TABLE {table}", static row => row.Text(1), cancel)
                .ConfigureAwait(false) is [string shown] && shown.StartsWith("CREATE TABLE", StringComparison.Ordinal)
                ? shown
                : "";
    }

    private static async Task<bool> LacksTransactionsAsync(
        DbConnection connection, string engine, CancellationToken cancel) =>
        (await Sql.RowsAsync(
            connection, "SHOW ENGINES",
            row => row.Text(0).Equals(engine, StringComparison.OrdinalIgnoreCase) && row.Text(3) == "YES", cancel)
            .ConfigureAwait(false)).TrueForAll(static hasTransactions => !hasTransactions);

    /// <summary>Empty if the definition names none.</summary>
    private static string EngineOf(string definition)
    {
        SqlCursor words = ColumnsOf(definition);
        return words.SkipTo("ENGINE") && words.Next.Is("=") ? words.Next.Next.Value! : "";
    }

    private static bool HasColumn(string definition, string column)
    {
        for (SqlCursor words = ColumnsOf(definition); words.Take("(", ","); words.SkipTo(",", ")"))
        {
            if (column.Equals(words.Value, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the parenthesis before the columns. The server writes double quotes only for names.</summary>
    private static SqlCursor ColumnsOf(string definition)
    {
        SqlCursor words = new SqlScript(definition, MySqlScanner.ForDefinitions).First;
        words.SkipTo("(");
        return words;
    }

    /// <summary>The tables that were found harmless, each with the session's database.</summary>
    private sealed record Trusted(long UntilMs, ConcurrentDictionary<(string Database, string Table), bool> Tables);
}
