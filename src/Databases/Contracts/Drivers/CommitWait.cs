using System.Data.Common;
using System.Runtime.ExceptionServices;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// The wait for a statement that prepares or commits. The driver must never cancel such a statement: a cancel ends the
/// server's wait for its synchronous standby, and the server then reports success. So the driver gets no timeout and no
/// token. At a timeout or a cancellation the socket is closed, and the outcome is unknown. With a driver whose socket
/// cannot be found, the wait has no limit.
/// </summary>
internal sealed class CommitWait
{
    private readonly DbConnection _connection;
    private bool _isOver;
    private bool _hasClosed;

    private CommitWait(DbConnection connection) => _connection = connection;

    /// <summary>
    /// Runs the statement. Throws the driver's exception, or an exception that explains why the outcome is unknown.
    /// </summary>
    /// <param name="connection">Where the statement runs.</param>
    /// <param name="seconds">The timeout that the driver would have used; 0: none.</param>
    /// <param name="run">Executes the statement, without a timeout and without a token.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <param name="statement">An object that is disposed of at the end.</param>
    public static async Task RunAsync(
        DbConnection connection, int seconds, Func<Task> run, CancellationToken cancel, IDisposable? statement = null)
    {
        using IDisposable? used = statement;
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        cancel.ThrowIfCancellationRequested();
        await StandbyWarnings.RequireAsync(connection, cancel).ConfigureAwait(false);
        CommitWait wait = new(connection);
        StandbyWarnings? warnings = StandbyWarnings.Listen(connection);
        bool isUnreplicated;
        try
        {
            using ITimer? timer = seconds <= 0 ? null : TimeProvider.System.CreateTimer(
                Close, wait, TimeSpan.FromSeconds(Math.Min(seconds, int.MaxValue / 1000)), Timeout.InfiniteTimeSpan);
            using CancellationTokenRegistration registration = cancel.UnsafeRegister(Close, wait);
            await DriverSpans.StartOwn(run, 0, static (own, _) => own()).ConfigureAwait(false);
        }
        catch (Exception) when (wait.HasClosed)
        {
            cancel.ThrowIfCancellationRequested();
            throw TimedOut(seconds);
        }
        finally
        {
            lock (wait)
            {
                wait._isOver = true; // the connection may be somebody else's from now on
            }

            isUnreplicated = warnings?.Stop(connection) == true;
        }

        ThrowIfFailed(connection, error: null, isUnreplicated);
        if (wait.HasClosed)
        {
            // The response came just before the socket was closed. This failing query keeps the driver from pooling the
            // connection.
            await Sql.TryExecuteAsync(connection, "SELECT 1").ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Throws the same exceptions as <see cref="RunAsync"/>, for a wait that the driver has timed itself.
    /// </summary>
    public static void ThrowIfFailed(DbConnection connection, DbException? error, bool isUnreplicated)
    {
        if (error is not null)
        {
            ExceptionDispatchInfo.Throw(error.InnerException is TimeoutException
                ? TimedOut(NpgsqlNames.CommandTimeout.ValueOf(connection) as int? ?? 0)
                : error);
        }

        if (isUnreplicated)
        {
            throw new ExplainedException(RefusalCode.AssociationLost,
                "PostgreSQL's wait for its synchronous standby was cancelled, so a failover could undo the statement.");
        }
    }

    private static TimeoutException TimedOut(int seconds) => new(
        $"No response arrived within {seconds} s, so the connection was closed. The server may be waiting for a lock "
        + "or for a synchronous standby.");

    private bool HasClosed
    {
        get
        {
            lock (this)
            {
                return _hasClosed;
            }
        }
    }

    private static void Close(object? state)
    {
        CommitWait wait = (CommitWait)state!;
        lock (wait)
        {
            if (!wait._isOver && DriverTraits.SocketOf(wait._connection) is { } socket)
            {
                wait._hasClosed = true;
                socket.Dispose();
            }
        }
    }
}
