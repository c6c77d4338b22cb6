using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// Short forms of what ADO.NET says at length. With <c>blocks</c> the driver's synchronous calls are used, and the task
/// is over when it is returned.
/// </summary>
internal static class Sql
{
    /// <summary>Returns how many rows were changed; -1 where that is no question.</summary>
    internal static async Task<int> ExecuteAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = text;
            using DriverCancellation driver = new(cancel);
            return blocks
                ? command.ExecuteNonQuery()
                : await command.ExecuteNonQueryAsync(driver.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Executes statements that prepare or commit. See <see cref="CommitWait"/>.</summary>
    internal static async Task CommitAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = text;
            int seconds = command.CommandTimeout;
            command.CommandTimeout = 0;
            await CommitWait.RunAsync(
                connection, seconds,
                () => blocks
                    ? Task.FromResult(command.ExecuteNonQuery())
                    : command.ExecuteNonQueryAsync(CancellationToken.None),
                cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The same for a batch, which <paramref name="run"/> executes without a token.</summary>
    internal static Task CommitAsync(DbConnection connection, DbBatch batch, Func<Task> run, CancellationToken cancel)
    {
        int seconds = batch.Timeout;
        batch.Timeout = 0;
        return CommitWait.RunAsync(connection, seconds, run, cancel);
    }

    /// <summary>The same for statements that are sent together, and run also when an earlier one fails.</summary>
    internal static Task CommitEachAsync(DbConnection connection, string[] statements, CancellationToken cancel) =>
        statements is [string only]
            ? CommitAsync(connection, only, cancel)
            : CommitBatchAsync(connection, statements, cancel);

    private static async Task CommitBatchAsync(DbConnection connection, string[] statements, CancellationToken cancel)
    {
        DbBatch batch = BatchOf(connection, statements);
        await using (batch.ConfigureAwait(false))
        {
            DriverTraits.AnswerOneByOne(batch);
            await CommitAsync(connection, batch, () => batch.ExecuteNonQueryAsync(CancellationToken.None), cancel)
                .ConfigureAwait(false);
        }
    }

    internal static DbBatch BatchOf(DbConnection connection, params ReadOnlySpan<string> statements)
    {
        DbBatch batch = connection.CreateBatch();
        foreach (string text in statements)
        {
            DbBatchCommand command = batch.CreateBatchCommand();
            command.CommandText = text;
            batch.BatchCommands.Add(command);
        }

        return batch;
    }

    /// <summary>
    /// Where the statements of a batch answer one by one and several fail, Npgsql throws all errors in one.
    /// </summary>
    internal static Exception FirstOf(Exception exception) =>
        exception is DbException { InnerException: AggregateException { InnerExceptions: [DbException first, ..] } }
            ? first
            : exception;

    /// <summary>
    /// True when the other end was closed before the last octets of an order were written: it was never read, then.
    /// </summary>
    internal static bool WasNotSent(Exception exception)
    {
        for (Exception? e = exception; e is not null; e = e.InnerException)
        {
            if (e is SocketException { SocketErrorCode: SocketError.Shutdown })
            {
                return true;
            }
        }

        return false;
    }

    internal static async Task<object?> ScalarAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = text;
            using DriverCancellation driver = new(cancel);
            object? value =
                blocks ? command.ExecuteScalar() : await command.ExecuteScalarAsync(driver.Token).ConfigureAwait(false);
            return value is DBNull ? null : value;
        }
    }

    internal static async Task<List<T>> RowsAsync<T>(
        DbConnection connection, string text, Func<DbDataReader, T> read, CancellationToken cancel)
    {
        List<T> rows = [];
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = text;
            using DriverCancellation driver = new(cancel);
            DbDataReader reader = await command.ExecuteReaderAsync(driver.Token).ConfigureAwait(false);
            await using (reader.ConfigureAwait(false))
            {
                while (await reader.ReadAsync(driver.Token).ConfigureAwait(false))
                {
                    rows.Add(read(reader));
                }
            }
        }

        return rows;
    }

    /// <summary>A column as text; empty for NULL.</summary>
    internal static string Text(this DbDataReader reader, int column) => reader.IsDBNull(column)
        ? ""
        : reader.GetValue(column) is byte[] octets ? Encoding.Latin1.GetString(octets)
        : Convert.ToString(reader.GetValue(column), CultureInfo.InvariantCulture) ?? "";

    /// <summary>A column as a number; 0 for NULL.</summary>
    internal static long Number(this DbDataReader reader, int column) => reader.IsDBNull(column)
        ? 0
        : Convert.ToInt64(reader.GetValue(column), CultureInfo.InvariantCulture);
}
