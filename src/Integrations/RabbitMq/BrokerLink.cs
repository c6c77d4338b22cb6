using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>A connection that is opened at its first use, and again after a failure.</summary>
/// <param name="factory">Has the connection's settings.</param>
/// <param name="name">The connection's name in the broker.</param>
/// <param name="alarmed">Gets each alarm, and null at its end.</param>
internal sealed class BrokerLink(IConnectionFactory factory, string name, Action<string?>? alarmed = null)
    : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _disposing = new();
    private Task<BrokerConnection>? _connection;

    public bool IsDisposed => _disposing.IsCancellationRequested;

    /// <summary>Concurrent calls share one attempt to connect.</summary>
    public Task<BrokerConnection> ConnectAsync()
    {
        lock (_lock)
        {
            if (_connection is { IsCompletedSuccessfully: true, Result: { IsOpen: false } closed })
            {
                _ = closed.DisposeAsync().AsTask();
                _connection = null;
            }

            return _connection = _connection is null or { IsFaulted: true } or { IsCanceled: true }
                ? BrokerConnection.OpenAsync(factory, name, alarmed, _disposing.Token)
                : _connection;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync().ConfigureAwait(false);
        Task<BrokerConnection>? last;
        lock (_lock)
        {
            (last, _connection) = (_connection, null);
        }

        await ((Task?)last ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (last is { IsCompletedSuccessfully: true })
        {
            await (await last.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        }
    }
}
