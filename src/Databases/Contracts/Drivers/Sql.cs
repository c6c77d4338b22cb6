using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Short forms of what ADO.NET says at length. With <c>blocks</c> the driver's synchronous calls are used, and the task
/// is over when it is returned.
/// </summary>
internal static class Sql
{
    /// <summary>A parameter without a name is positional.</summary>
    internal static DbCommand CommandOf(DbConnection connection, string text, params ReadOnlySpan<Parameter> parameters)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        foreach ((string name, object? value) in parameters)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value ?? DBNull.Value);
            command.Parameters.Add(parameter);
        }

        return command;
    }

    /// <summary>Uses a connection that was just opened, and disposes of it.</summary>
    internal static async Task<T> UseAsync<T>(this ValueTask<DbConnection> opening, Func<DbConnection, Task<T>> use)
    {
        DbConnection connection = await opening.ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = connection.ConfigureAwait(false);
        return await use(connection).ConfigureAwait(false);
    }

    /// <summary>Returns how many rows were changed; -1 where that is no question.</summary>
    internal static async Task<int> ExecuteAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        using DbCommand command = CommandOf(connection, text);
        using DriverCancellation driver = new(cancel);
        return blocks
            ? DriverSpans.StartOwn(command, 0, static (own, _) => own.ExecuteNonQuery())
            : await DriverSpans.StartOwn(command, driver.Token, static (own, stop) => own.ExecuteNonQueryAsync(stop))
                .ConfigureAwait(false);
    }

    /// <summary>Returns false if the statement or the connection has failed.</summary>
    internal static async Task<bool> TryExecuteAsync(DbConnection connection, string text)
    {
        Task statement = ExecuteAsync(connection, text, CancellationToken.None);
        await statement.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return statement.IsCompletedSuccessfully;
    }

    /// <summary>Executes statements that prepare or commit. See <see cref="CommitWait"/>.</summary>
    internal static Task CommitAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        DbCommand command = CommandOf(connection, text);
        (int seconds, command.CommandTimeout) = (command.CommandTimeout, 0);
        return CommitWait.RunAsync(
            connection, seconds,
            () => blocks
                ? Task.FromResult(command.ExecuteNonQuery())
                : command.ExecuteNonQueryAsync(CancellationToken.None),
            cancel, command);
    }

    /// <summary>The same for a batch that <paramref name="run"/> executes without a token. Disposes of it.</summary>
    internal static Task CommitAsync(DbConnection connection, DbBatch batch, Func<Task> run, CancellationToken cancel)
    {
        (int seconds, batch.Timeout) = (batch.Timeout, 0);
        return CommitWait.RunAsync(connection, seconds, run, cancel, batch);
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
    internal static bool WasNotSent(Exception exception) =>
        TransientErrors.CausesOf(exception).Any(e => e is SocketException { SocketErrorCode: SocketError.Shutdown });

    internal static async Task<object?> ScalarAsync(
        DbConnection connection, string text, CancellationToken cancel, bool blocks = false)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        using DbCommand command = CommandOf(connection, text);
        using DriverCancellation driver = new(cancel);
        object? value = blocks
            ? DriverSpans.StartOwn(command, 0, static (own, _) => own.ExecuteScalar())
            : await DriverSpans.StartOwn(command, driver.Token, static (own, stop) => own.ExecuteScalarAsync(stop))
                .ConfigureAwait(false);
        return value is DBNull ? null : value;
    }

    /// <summary>Returns the rows of all statements.</summary>
    internal static Task<List<T>> RowsAsync<T>(
        DbConnection connection, string text, Func<DbDataReader, T> read, CancellationToken cancel,
        params Parameter[] parameters) => RowsAsync(connection, text, prepares: false, read, cancel, parameters);

    /// <summary>
    /// The same. With <paramref name="prepares"/> the session keeps the plans, which costs one round trip at first. Use
    /// that only for a fixed text, and never behind a pooler.
    /// </summary>
    internal static async Task<List<T>> RowsAsync<T>(
        DbConnection connection, string text, bool prepares, Func<DbDataReader, T> read, CancellationToken cancel,
        params Parameter[] parameters)
    {
        List<T> rows = [];
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        using DbCommand command = CommandOf(connection, text, parameters);
        using DriverCancellation driver = new(cancel);
        if (prepares)
        {
            await command.PrepareAsync(driver.Token).ConfigureAwait(false);
        }

        DbDataReader reader = await DriverSpans
            .StartOwn(command, driver.Token, static (own, stop) => own.ExecuteReaderAsync(stop)).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = reader.ConfigureAwait(false);
        do
        {
            while (await reader.ReadAsync(driver.Token).ConfigureAwait(false))
            {
                rows.Add(read(reader));
            }
        }
        while (await reader.NextResultAsync(driver.Token).ConfigureAwait(false));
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

/// <summary>The value of @NAME in a statement.</summary>
internal readonly record struct Parameter(string Name, object? Value);
