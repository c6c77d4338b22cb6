using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// A few connections to one database. Idle ones are closed after a moment, because they would block its DROP. They are
/// also closed when another one fails.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and the timer fires once.")]
internal sealed class ConnectionPool
{
    private readonly SemaphoreSlim _free = new(DatabaseLimits.ConnectionsMax);
    private readonly ConcurrentBag<DbConnection> _resting = [];
    private readonly Func<DbConnection> _make;
    private readonly Func<DbConnection, CancellationToken, Task> _admit;
    private readonly TimeProvider _time;
    private readonly ITimer _idle;

    /// <summary><paramref name="admit"/> checks each new connection, and throws to reject it.</summary>
    public ConnectionPool(
        Func<DbConnection> make, Func<DbConnection, CancellationToken, Task> admit, TimeProvider time)
    {
        (_make, _admit, _time) = (make, admit, time);
        _idle = time.CreateTimer(
            static pool => _ = ((ConnectionPool)pool!).CloseRestingAsync(), this, Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan);
    }

    /// <summary>Null unless the database shares a limit with others.</summary>
    public ServerGate? Gate { get; init; }

    /// <summary>Uses a connection. It is not kept where <paramref name="isBroken"/> says so of the result.</summary>
    public async Task<T> UseAsync<T>(
        Func<DbConnection, Task<T>> use, Func<T, bool>? isBroken, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _free.EnterAsync(cancel).ConfigureAwait(false);
        using SemaphoreLease entry = Gate is null ? default : await Gate.EnterAsync(cancel).ConfigureAwait(false);
        DbConnection connection = _resting.TryTake(out DbConnection? rested)
            ? rested
            : await OpenAsync(_admit, cancel).ConfigureAwait(false);
        bool keep = false;
        try
        {
            T result = await use(connection).ConfigureAwait(false);
            keep = connection.State == ConnectionState.Open && isBroken?.Invoke(result) != true;
            return result;
        }
        finally
        {
            if (keep)
            {
                _resting.Add(connection);
                _idle.Change(Gate is null ? DatabaseLimits.Rest : ServerGate.Rest, Timeout.InfiniteTimeSpan);
            }
            else
            {
                await connection.DisposeAsync().ConfigureAwait(false);
                await CloseRestingAsync().ConfigureAwait(false);
            }

            await SocketThread.LeaveAsync(); // recovery goes on with the store, whose calls block
        }
    }

    /// <summary>Runs statements that can be repeated. They are if a connection that rested turns out broken.</summary>
    public async Task<T> RepeatAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel)
    {
        bool hasRested = !_resting.IsEmpty;
        try
        {
            return await UseAsync(use, null, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (hasRested && XaDialect.IsOfDriver(e) && !DatabaseErrors.IsRejection(e)
            && !TransientErrors.CausesOf(e).OfType<TimeoutException>().Any())
        {
            return await UseAsync(use, null, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Uses a connection of its own, whatever server it leads to.</summary>
    public async Task<T> UseAnyAsync<T>(Func<DbConnection, Task<T>> use, CancellationToken cancel)
    {
        using SemaphoreLease entry = Gate is null ? default : await Gate.EnterAsync(cancel).ConfigureAwait(false);
        return await OpenAsync(static (_, _) => Task.CompletedTask, cancel).UseAsync(use).ConfigureAwait(false);
    }

    private async ValueTask<DbConnection> OpenAsync(
        Func<DbConnection, CancellationToken, Task> admit, CancellationToken cancel)
    {
        using Deadline late = new(DatabaseLimits.ConnectTimeout, _time, cancel);
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        DbConnection connection = _make();
        bool isOpened = false;
        try
        {
            await ConnectWait.OpenAsync(connection, late.Token).ConfigureAwait(false);
            isOpened = true;
            await admit(connection, late.Token).ConfigureAwait(false);
            return connection;
        }
        catch (Exception e)
        {
            await (isOpened ? connection.DisposeAsync().AsTask() : Task.CompletedTask).ConfigureAwait(false);
            await SocketThread.LeaveAsync();
            if (late.IsCancellationRequested && !cancel.IsCancellationRequested)
            {
                throw new TimeoutException(
                    $"No connection was made within {DatabaseLimits.ConnectTimeout.TotalSeconds} s.", e);
            }

            if (!isOpened)
            {
                ConnectFailure.Mark(e);
            }

            throw;
        }
    }

    public async Task CloseRestingAsync()
    {
        while (_resting.TryTake(out DbConnection? connection))
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }
}
