using System.Net.Sockets;
using Ccr.Common.Time;

namespace Ccr.Artemis;

/// <summary>
/// Moves IP packets between this node's network namespace and the link to the other nodes. The home and each part
/// create one for every launch.
/// </summary>
internal sealed class PacketForwarder : IDisposable
{
    private const int BatchMax = 64;
    private const int DrainBatchesMax = 1024; // a part that was not stopped sends on

    private readonly GroupFolder _folder;
    private readonly Action<ReadOnlyMemory<byte>> _carry;
    private readonly Action _flush;
    private readonly TimeProvider _time;
    private readonly Lock _delivering = new();
    private readonly SemaphoreSlim _taking = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Socket _mailbox;
    private readonly Task<LocalNetwork> _network;
    private volatile bool _hasEndedWell;

    /// <param name="folder">Where the launcher, which is started after this, finds it.</param>
    /// <param name="carry">Takes a packet for another part.</param>
    /// <param name="flush">Is called after some of them.</param>
    /// <param name="time">The clock.</param>
    internal PacketForwarder(GroupFolder folder, Action<ReadOnlyMemory<byte>> carry, Action flush, TimeProvider time)
    {
        (_folder, _carry, _flush, _time) = (folder, carry, flush, time);
        string path = Path.Combine(folder.Root, "parts.sock");
        File.Delete(path);
        _mailbox = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        _mailbox.Bind(new UnixDomainSocketEndPoint(path));
        _network = LocalNetwork.ReceiveAsync(_mailbox, _stopping.Token);
    }

    /// <summary>Completes when packets can be delivered.</summary>
    internal Task Arrived => _network;

    /// <summary>Until now packets have waited in the kernel.</summary>
    internal void Start() => _ = Task.Run(() => UntilStoppedAsync(async network =>
    {
        byte[] octet = new byte[1];
        while (true)
        {
            await network.WaitAsync(octet, _stopping.Token).ConfigureAwait(false);
            await TakeAsync(network, batches: 1).ConfigureAwait(false);
        }
    }));

    /// <summary>Completes when all packets sent so far are forwarded.</summary>
    /// <exception cref="CheckpointFailedException">One is held back, because the program is ending.</exception>
    internal async Task DrainAsync()
    {
        try
        {
            await UntilStoppedAsync(network => TakeAsync(network, DrainBatchesMax))
                .WaitAsync(PartLimits.PauseTimeout, _time).ConfigureAwait(false);
        }
        catch (TimeoutException late)
        {
            // Process 1 cannot report the program's end while the checkpoint pauses it.
            throw new CheckpointFailedException("The packets for the other parts were not forwarded in time.", late);
        }
    }

    internal void Deliver(ReadOnlySpan<byte> packet)
    {
        lock (_delivering)
        {
            if (_network.IsCompletedSuccessfully && !_stopping.IsCancellationRequested)
            {
                _network.Result.Deliver(packet);
            }
        }
    }

    /// <summary>The processes have ended by themselves: what they wrote last may still have to get there.</summary>
    internal Task LingerAsync()
    {
        _hasEndedWell = true;
        long began = _time.GetTimestamp();
        return !_network.IsCompleted ? Task.CompletedTask : UntilStoppedAsync(async network =>
        {
            await Poll.UntilAsync(
                () => !network.IsClosing, PartLimits.StepTimeout - _time.GetElapsedTime(began), PartLimits.PollInterval,
                _time, _stopping.Token).ConfigureAwait(false);
            await TakeAsync(network, DrainBatchesMax).ConfigureAwait(false);
        });
    }

    public void Dispose()
    {
        lock (_delivering)
        {
            _ = _stopping.CancelAsync();
        }

        _mailbox.Dispose();
        _ = _network.ContinueWith(
            static network => network.Result.Dispose(), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    private async Task UntilStoppedAsync(Func<LocalNetwork, Task> work)
    {
        try
        {
            await work(await _network.ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or SocketException
            && _stopping.IsCancellationRequested)
        {
            // The life is over.
        }
    }

    private async Task TakeAsync(LocalNetwork network, int batches)
    {
        await _taking.WaitAsync(_stopping.Token).ConfigureAwait(false);
        try
        {
            for (int i = 0; i < batches * BatchMax && network.Take() is { IsEmpty: false } packet; i++)
            {
                if (PartsNetwork.EndsConnection(packet.Span))
                {
                    await AwaitVerdictAsync().ConfigureAwait(false);
                }

                _carry(packet);
            }

            _flush();
        }
        finally
        {
            _taking.Release();
        }
    }

    /// <summary>
    /// The kernel closes the connections of a program that is killed. Other parts must not hear of that, or they might
    /// end, and leave the group, instead of going back with it: this is disposed of as soon as the kill is known.
    /// </summary>
    private Task AwaitVerdictAsync()
    {
        return Poll.UntilAsync(HasVerdict, PartLimits.PollInterval, _time, _stopping.Token);

        bool HasVerdict()
        {
            if (_hasEndedWell || FirstProcess.IsRunning(_folder))
            {
                return true;
            }

            if (FirstProcess.HasLeftOthers(_folder))
            {
                _hasEndedWell = true;
                return true;
            }

            _flush();
            return false;
        }
    }
}
