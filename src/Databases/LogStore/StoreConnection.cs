using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// One connection to the store, opened again after any error. Its calls block: the heartbeat and the log have threads
/// of their own, so that a starved thread pool does not make a process look dead.
/// </summary>
internal sealed partial class StoreConnection(StoreDatabases databases, bool isHeartbeat) : IStoreConnection
{
    private const int TimeoutSeconds = 5;
    private const string NoSuchStatement = "26000", DuplicateStatement = "42P05";

    private readonly SemaphoreSlim _connectionLock = new(1);
    private DbConnection? _connection;
    private volatile StoreSession? _session;
    private DbCommand? _preparedWrite;
    private bool _losesStatements;

    /// <summary>No connection pooler was in between when the connection was last opened.</summary>
    public bool IsDirect => _session is { IsDirect: true };

    /// <summary>Runs statements that can be repeated, and returns the rows of all of them.</summary>
    /// <remarks>A state is passed as <see cref="StoreSql.StateParameter"/>.</remarks>
    /// <exception cref="IOException">The statements may or may not have been committed.</exception>
    /// <exception cref="OperationCanceledException">The statements may or may not have been committed.</exception>
    public List<T> Run<T>(
        string statements, Func<DbDataReader, T> read, CancellationToken cancel, string? state = null)
    {
        StoreConnection? writer = isHeartbeat ? Writer : null;
        writer?.ThrowIfWritesFail();
        List<T> rows = Route.Use(_ => statements, read, cancel, state);
        writer?.CheckPool(cancel);
        return rows;
    }

    /// <summary>The store's <see cref="Fingerprint"/>, now.</summary>
    /// <inheritdoc cref="Run"/>
    public string ReadOrigin(CancellationToken cancel) => Route.Use(
        session => session.OriginQuery,
        row => databases.StoreSql.ReadOrigin(row) is var (identity, machine)
            ? Fingerprint.Of(identity, machine, databases.StoreAddress)
            : "",
        cancel)[0];

    public void Dispose()
    {
        _connectionLock.Wait(CancellationToken.None);
        Close();
        _connectionLock.Release();
    }

    private List<T> Use<T>(
        Func<StoreSession, string> text, Func<DbDataReader, T> read, CancellationToken cancel, string? state = null,
        bool mayKeep = true) =>
        Use(() => Execute(Wrap(text(_session!), mayKeep), read, state, cancel), mayRetry: true, cancel);

    private T Use<T>(Func<T> run, bool mayRetry, CancellationToken cancel)
    {
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        _connectionLock.Wait(cancel);
        using SemaphoreLease turn = new(_connectionLock);

        // A firewall or the server may have closed an idle connection. The heartbeat has to see each failure.
        for (mayRetry &= _connection is not null && !isHeartbeat; ; mayRetry = false)
        {
            try
            {
                cancel.ThrowIfCancellationRequested();
                _connection ??= Blocking.Run(OpenAsync(cancel));
                return run();
            }
            catch (Exception e)
            {
                // A pooler that was not recognized gives us sessions that lack the statement, or have it already.
                _losesStatements |= e is DbException { SqlState: NoSuchStatement or DuplicateStatement };
                Close();
                cancel.ThrowIfCancellationRequested();
                if (!mayRetry || e is TimeoutException)
                {
                    string why = e is OperationCanceledException ? "No connection was made in time." : e.Message;
                    throw new IOException($"{Printable.Clause(why).ReplaceLineEndings(" ")}.", e);
                }
            }
        }
    }

    private List<T> Execute<T>(string text, Func<DbDataReader, T> read, string? state, CancellationToken cancel)
    {
        using DbCommand command =
            Sql.CommandOf(_connection!, text, state is null ? [] : [new(StoreSql.StateParameter, state)]);
        return Execute(command, read, prepares: false, cancel);
    }

    private List<T> Execute<T>(DbCommand command, Func<DbDataReader, T> read, bool prepares, CancellationToken cancel)
    {
        // A blocking call can still need the pool. Npgsql sends several statements from there, and .NET can queue the
        // event that ends a read from a socket.
        using BlockedThreads.Region blocked = BlockedThreads.Enter(needsPool: true);
        List<T> rows = [];
        command.CommandTimeout = 0;
        Blocking.Run(CommitWait.RunAsync(_connection!, TimeoutSeconds, ReadAll, cancel));
        return rows;

        // Each result is read: the error of a commit comes after the rows.
        Task ReadAll()
        {
            if (prepares)
            {
                command.Prepare();
            }

            using DbDataReader reader = command.ExecuteReader();
            do
            {
                while (reader.Read())
                {
                    rows.Add(read(reader));
                }
            }
            while (reader.NextResult());
            return Task.CompletedTask;
        }
    }

    private async ValueTask<DbConnection> OpenAsync(CancellationToken cancel)
    {
        DbConnection connection = await databases.ConnectToStoreAsync(cancel).ConfigureAwait(false);
        try
        {
            using Deadline deadline = new(DatabaseLimits.Patience, databases.Time, cancel);
            await databases.StoreDialect.SetUpOwnSessionAsync(connection, deadline.Token).ConfigureAwait(false);
            await databases.StoreDialect.RequirePrimaryAsync(connection, deadline.Token).ConfigureAwait(false);
            await databases.RequireMayCreateAsync(connection, deadline.Token).ConfigureAwait(false);
            _session = await databases.StoreSql.OpenAsync(connection, databases.Tag, isHeartbeat, deadline.Token)
                .ConfigureAwait(false);

            // A statement locks its tables before it runs, and a backend that waits does not see its client leave.
            if (_session.IsDirect)
            {
                await Sql.ExecuteAsync(connection, databases.StoreSql.ShortLockWaits, deadline.Token)
                    .ConfigureAwait(false);
            }

            return connection;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private void Close()
    {
        try
        {
            _preparedWrite?.Dispose();
            _connection?.Dispose();
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The connection was already broken.
        }

        (_connection, _preparedWrite, _isInTransaction, _keepsSession) = (null, null, false, false);
    }
}
