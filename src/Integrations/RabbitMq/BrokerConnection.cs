using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>
/// A connection to RabbitMQ. It tracks whether the broker has an alarm, and counts the broker's responses.
/// </summary>
internal sealed class BrokerConnection : IAsyncDisposable
{
    /// <summary>
    /// How long publishers wait during an alarm. Messages that were published before a short alarm are confirmed after
    /// it, and need not be sent again.
    /// </summary>
    private static readonly TimeSpan AlarmTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly IConnection _connection;
    private volatile CancellationTokenSource _blocked = new();
    private volatile string? _alarm;
    private volatile bool _isClosed;
    private Task<IChannel>? _shared;
    private long _responses;

    private BrokerConnection(IConnection connection, Action<string?>? alarmed)
    {
        _connection = connection;
        connection.ConnectionBlockedAsync += (_, blocked) =>
        {
            _alarm = $"RabbitMQ has an alarm, and blocks publishers: {blocked.Reason}.";
            _blocked.CancelAfter(AlarmTimeout);
            alarmed?.Invoke(_alarm);
            return Task.CompletedTask;
        };
        connection.ConnectionUnblockedAsync += (_, _) =>
        {
            CancellationTokenSource old = _blocked;
            (_blocked, _alarm) = (new CancellationTokenSource(), null);
            old.CancelAfter(Timeout.InfiniteTimeSpan);
            alarmed?.Invoke(null);
            return Task.CompletedTask;
        };
        connection.ConnectionShutdownAsync += (_, _) =>
        {
            alarmed?.Invoke(null);
            return Task.CompletedTask;
        };
    }

    public bool IsOpen => !_isClosed && _connection.IsOpen;

    public string? Alarm => _alarm;

    /// <summary>The largest frame in bytes. All properties of a message must fit into one.</summary>
    public long FrameMax => _connection.FrameMax == 0 ? int.MaxValue : _connection.FrameMax;

    /// <summary>Cancelled when an alarm has lasted for some seconds.</summary>
    public CancellationToken Blocked => _blocked.Token;

    /// <summary>The number of publishes to which the broker has responded.</summary>
    public long Responses => Volatile.Read(ref _responses);

    /// <summary>Creates a factory without automatic recovery, because Ccr reconnects by itself.</summary>
    public static ConnectionFactory FactoryOf(Uri broker) =>
        new() { Uri = broker ?? throw new ArgumentNullException(nameof(broker)), AutomaticRecoveryEnabled = false };

    public static Task<BrokerConnection> OpenAsync(
        IConnectionFactory factory, string name, CancellationToken cancellation) =>
        OpenAsync(factory, name, null, cancellation);

    /// <summary>Connects. The callback gets each alarm, and null when the alarm or the connection ends.</summary>
    public static async Task<BrokerConnection> OpenAsync(
        IConnectionFactory factory, string name, Action<string?>? alarmed, CancellationToken cancellation) =>
        new(await factory.CreateConnectionAsync(name, cancellation).ConfigureAwait(false), alarmed);

    /// <summary>Closes a channel in the background, because an unhealthy broker may not respond.</summary>
    public static void Close(IChannel channel) => _ = Task.Run(() => channel.DisposeAsync().AsTask());

    public void CountResponse() => Interlocked.Increment(ref _responses);

    /// <summary>A new channel whose publishes wait for the broker's confirmation.</summary>
    public Task<IChannel> CreateChannelAsync(CancellationToken cancellation) => _connection.CreateChannelAsync(
        new CreateChannelOptions(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true),
        cancellation);

    /// <summary>A new channel whose caller watches the confirmations. The client adds no header for them.</summary>
    public Task<IChannel> CreateUntrackedChannelAsync(CancellationToken cancellation) => _connection.CreateChannelAsync(
        new CreateChannelOptions(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: false),
        cancellation);

    /// <summary>
    /// The channel that all callers share. If one caller's error has closed it, a new channel replaces it.
    /// </summary>
    public Task<IChannel> SharedChannelAsync(CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (_shared is { IsCompletedSuccessfully: true, Result: { IsOpen: false } closed })
            {
                Close(closed);
                _shared = null;
            }

            _shared = _shared is null or { IsFaulted: true } or { IsCanceled: true }
                ? CreateChannelAsync(CancellationToken.None)
                : _shared;
            return _shared.WaitAsync(cancellation);
        }
    }

    /// <summary>The length of a queue, or null if it is missing.</summary>
    public Task<uint?> GetLengthAsync(string queue, CancellationToken cancel) =>
        TryDeclareAsync(channel => channel.QueueDeclarePassiveAsync(queue, cancel), [Constants.NotFound], cancel);

    /// <summary>
    /// Declares a queue on a new channel, and returns its length. Returns null if the broker refuses with one of the
    /// codes, which closes the channel.
    /// </summary>
    public async Task<uint?> TryDeclareAsync(
        Func<IChannel, Task<QueueDeclareOk>> declare, int[] toleratedCodes, CancellationToken cancel)
    {
        IChannel channel = await CreateChannelAsync(cancel).ConfigureAwait(false);
        try
        {
            return (await declare(channel).ConfigureAwait(false)).MessageCount;
        }
        catch (OperationInterruptedException e) when (toleratedCodes.Contains(e.ShutdownReason?.ReplyCode ?? 0))
        {
            return null;
        }
        finally
        {
            Close(channel);
        }
    }

    /// <summary>Closes the connection. Never throws, and waits two seconds at most.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isClosed, true))
        {
            await Task.Run(EndAsync).WaitAsync(2 * CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task EndAsync()
        {
            await using (_connection.ConfigureAwait(false))
            {
                await _connection.AbortAsync(CloseTimeout).ConfigureAwait(false);
            }
        }
    }
}
