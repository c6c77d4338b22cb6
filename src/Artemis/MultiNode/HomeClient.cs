using System.Threading.Channels;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.Artemis;

/// <summary>
/// A part's connection to its home, kept by <c>GroupPart</c>. It reconnects whenever it is lost, and sends the part's
/// state first.
/// </summary>
internal sealed class HomeClient(NodeLayout node, string server, PartState state, TimeProvider time)
    : IFrameSink, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Channel<PartsMessage?> _orders = Channel.CreateUnbounded<PartsMessage?>();
    private readonly CancellationTokenSource _stopping = new();
    private PartState _state = state;
    private PartLink? _link;
    private volatile CheckpointBarrier? _barrier; // of the transaction that the home has announced last
    private Task _calling = Task.CompletedTask;

    /// <summary>Welcomes and orders, and null where a connection has ended.</summary>
    internal ChannelReader<PartsMessage?> Orders => _orders.Reader;

    internal bool IsLinked => Volatile.Read(ref _link) is { IsClosed: false };

    /// <summary>Takes the packets that come; null: they are dropped.</summary>
    internal PacketForwarder? Forwarder { get; set; }

    /// <summary>Null: the group has no backup.</summary>
    internal PartBackup? Backup { get; set; }

    /// <summary>Called for a transaction that may wait long for a backup which the home has given up.</summary>
    internal Action<AtomicActionId>? Abandoned { get; set; }

    /// <summary>Setting it reports it to the home, now or on the next connection.</summary>
    internal PartState State
    {
        get => _state;
        set
        {
            lock (_lock)
            {
                _state = value;
                _link?.Say(value);
            }
        }
    }

    /// <summary>Retries for some seconds, because the group may have only just been started.</summary>
    /// <exception cref="IOException">The home is not reached; the message says why.</exception>
    internal Task<FramedConnection> FindAsync(CancellationToken cancellation)
    {
        long began = time.GetTimestamp();
        return Poll.RetryAsync(
            () => ConnectAsync(cancellation),
            e => e is IOException && time.GetElapsedTime(began) < PartLimits.PauseTimeout,
            PartLimits.ReconnectDelay, time, cancellation);
    }

    private async Task<FramedConnection> ConnectAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource late = new(PartLimits.PauseTimeout, time);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, late.Token);
        try
        {
            Place place = await ServerAddress.FindAsync(node.LocationSocket, server, limit.Token).ConfigureAwait(false);
            if (!HomeSearch.IsHome(place))
            {
                throw new IOException(
                    $"{server} does not accept parts. Specify the node where the group runs with --listen.");
            }

            NodeCredentials? own = NodeCredentials.OfApplication(node.Tls);
            Carrier carrier = await FrameDialer.ConnectToNodeAsync(place.Addresses[0], place.Node, own, limit.Token)
                .ConfigureAwait(false);
            return FramedConnection.Start(carrier, this);
        }
        catch (CcrRefusedException refused)
        {
            throw new IOException($"The group was not found: {refused.Refusal.Text}", refused);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"{server} did not respond within {PartLimits.PauseTimeout.TotalSeconds:F0} s.");
        }
    }

    /// <summary>Keeps a connection from now on.</summary>
    /// <param name="first">One that is there.</param>
    /// <param name="logger">Is told why there is none.</param>
    internal void Keep(FramedConnection? first, ILogger logger) => _calling = Task.Run(async () =>
    {
        FailureLog failures = new(logger.HomeUnreachable);
        for (FramedConnection? connection = first; ; connection = null)
        {
            try
            {
                connection ??= await ConnectAsync(_stopping.Token).ConfigureAwait(false);
                await using (connection.ConfigureAwait(false))
                {
                    await connection.Ended.WaitAsync(_stopping.Token).ConfigureAwait(false);
                }
            }
            catch (IOException failed)
            {
                failures.Say(failed.Message);
            }

            await Task.Delay(PartLimits.ReconnectDelay, time, _stopping.Token).ConfigureAwait(false);
        }
    });

    /// <summary>Whether a welcome or an order waits; ends of connections before it are passed over.</summary>
    internal bool HasOrder()
    {
        while (Orders.TryPeek(out PartsMessage? message))
        {
            if (message is not null)
            {
                return true;
            }

            Orders.TryRead(out _);
        }

        return false;
    }

    /// <summary>Lost if there is no connection.</summary>
    internal void Say(PartsMessage message) => Volatile.Read(ref _link)?.Say(message);

    /// <summary>As if the home had refused the part.</summary>
    internal void Dismiss(string why) => _orders.Writer.TryWrite(new PartOrder(PartVerb.Refuse, why));

    internal void Carry(ReadOnlyMemory<byte> packet) => Volatile.Read(ref _link)?.Carry(packet);

    internal void Flush() => Volatile.Read(ref _link)?.Flush();

    /// <inheritdoc/>
    public void OnOpened(FramedConnection connection)
    {
        lock (_lock)
        {
            PartLink link = new(connection);
            link.Say(_state);
            connection.Tag = _link = link;
        }
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        PartsMessage? message = PartsMessage.Decode(frame, out BerStatus status);
        var link = (PartLink)connection.Tag!;
        link.Count(message);
        switch (message)
        {
            case PartPacket packet:
                Forwarder?.Deliver(packet.Content.Span);
                break;
            case PartWelcome or PartOrder { Verb: PartVerb.Go or PartVerb.Terminate }:
                _orders.Writer.TryWrite(message);
                break;
            case PartOrder last:
                _orders.Writer.TryWrite(last);
                connection.Close(last.Reason);
                break;
            case CutBegun begun:
                Begin(begun, link);
                break;
            case PartAhead when Backup is { } backup:
                backup.SendAhead();
                break;
            case CutReached reached:
                BarrierOf(reached.Action)?.Heard(Home, reached);
                break;
            case CutGivenUp givenUp:
                BarrierOf(givenUp.Action)?.Announce(givenUp);
                break;
            case not PacketsTaken:
                connection.Close($"The group's home sent an unexpected message ({status}).");
                break;
        }
    }

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        _barrier?.Refuse($"The link between {_state.Node} and {Home} is lost: {reason}");
        _orders.Writer.TryWrite(null);
    }

    internal CheckpointBarrier? BarrierOf(AtomicActionId action) =>
        _barrier is { } one && one.Action.Equals(action) ? one : null;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Forwarder?.Dispose();
    }

    private void Begin(CutBegun begun, PartLink link)
    {
        if (!begun.Backed && _barrier is { IsBacked: true } before)
        {
            before.Refuse("The group continues without its backup.");
            Abandoned?.Invoke(before.Action);
        }

        _barrier =
            new CheckpointBarrier(begun.Action, _state.Node.Value, [Home], link.Say, time) { IsBacked = begun.Backed };
    }

    private string Home => server[..server.IndexOf('.', StringComparison.Ordinal)];
}
