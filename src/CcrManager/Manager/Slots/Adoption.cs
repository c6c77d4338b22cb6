using System.Collections.Concurrent;
using Ccr.Common.Utilities;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>
/// Looks for slots whose process has died before all was finished, runs their managers here until nothing is live,
/// and gives them up again (SEM-17). Which neighbour adopts a slot is decided by the store alone.
/// </summary>
internal sealed class Adoption(
    ISlotStore slots, EmbeddedCcrManagerOptions options, Func<ISlot, Task<SlotManager>> start, Func<bool> mayAdopt,
    TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private readonly Dictionary<string, SlotManager> _adopted = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _triedAt = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (int Count, string Reason)> _failures = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private Task _running = Task.CompletedTask;

    public IReadOnlyList<SlotManager> Adopted
    {
        get
        {
            lock (_lock)
            {
                return [.. _adopted.Values];
            }
        }
    }

    /// <summary>The abandoned slots whose adoption has failed twice in a row or more, with the last reason.</summary>
    public IEnumerable<(string Node, string Reason)> Failing => _failures
        .Where(one => one.Value.Count > 1 && slots.Abandoned.Contains(one.Key))
        .Select(one => (one.Key, one.Value.Reason));

    public void Start()
    {
        PeriodicJob job = new("the search for abandoned logs", NextPause(), time, logger);
        _running = job.RunAsync(
            _ =>
            {
                job.Interval = NextPause();
                return LookAsync();
            },
            _stopping.Token);
    }

    /// <summary>Looks no more, and gives up what was adopted: cleanly, but unsettled where something is live.</summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        await Task.WhenAll(Adopted.Select(one => GiveUpAsync(one, hurry))).ConfigureAwait(false);
    }

    /// <summary>Ends it all as if the process had died.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        foreach (SlotManager adopted in Adopted)
        {
            Remove(adopted);
            await adopted.DisposeAsync().ConfigureAwait(false);
        }

        _stopping.Dispose();
    }

    /// <summary>One look at all slots.</summary>
    internal async Task LookAsync()
    {
        foreach (string node in slots.Abandoned)
        {
            if (!_stopping.IsCancellationRequested && mayAdopt() && !Has(node) && IsDue(node))
            {
                await TryAdoptAsync(node).ConfigureAwait(false);
            }
        }

        foreach (SlotManager adopted in Adopted)
        {
            await LookAfterAsync(adopted).ConfigureAwait(false);
        }
    }

    private TimeSpan NextPause() =>
        TimeSpan.FromMilliseconds(options.LookIntervalMs * (0.5 + Random.Shared.NextDouble()));

    private async Task TryAdoptAsync(string node)
    {
        ISlot? slot = null;
        try
        {
            slot = await slots.TryTakeAsync(node, isOwn: false, _stopping.Token).ConfigureAwait(false);
            if (slot is null)
            {
                _failures.TryRemove(node, out _);
                return;
            }

            SlotManager adopted = await start(slot).ConfigureAwait(false);
            lock (_lock)
            {
                _adopted[node] = adopted;
            }

            ManagerLog.Adopted(logger, adopted.Runtime.Self.ToString(), adopted.Runtime.Socket);
        }
        catch (OperationCanceledException) when (slot is null && _stopping.IsCancellationRequested)
        {
            // Stopping.
        }
        catch (Exception failure)
        {
            // Whatever is wrong with a neighbour's folder must not end this process.
            slot?.Dispose();
            Failed(node, failure.Message);
        }
    }

    private void Failed(string node, string reason)
    {
        _triedAt[node] = time.GetTimestamp();
        _failures[node] = (_failures.GetValueOrDefault(node).Count + 1, reason);
        ManagerLog.NotAdopted(logger, node, options.RetryMs, reason);
    }

    private async Task LookAfterAsync(SlotManager adopted)
    {
        if (adopted.Runtime.Failure is { } reason)
        {
            Remove(adopted);
            Failed(adopted.Slot.Node, reason);
            await adopted.DisposeAsync().ConfigureAwait(false);
        }
        else if (await adopted.MayBeGivenUpAsync().ConfigureAwait(false))
        {
            await GiveUpAsync(adopted, _stopping.Token).ConfigureAwait(false);
        }
        else if (adopted.IsOverdue)
        {
            await GiveUpAsync(adopted, new CancellationToken(canceled: true)).ConfigureAwait(false);
        }
    }

    private async Task GiveUpAsync(SlotManager adopted, CancellationToken hurry)
    {
        Remove(adopted);
        try
        {
            await adopted.GiveUpAsync(hurry).ConfigureAwait(false);
            _failures.TryRemove(adopted.Slot.Node, out _);
            ManagerLog.GivenUp(logger, adopted.Slot.Node);
        }
        catch (Exception failure)
        {
            ManagerLog.NotAdopted(logger, adopted.Slot.Node, options.RetryMs, failure.Message);
        }
    }

    private bool Has(string node)
    {
        lock (_lock)
        {
            return _adopted.ContainsKey(node);
        }
    }

    private void Remove(SlotManager adopted)
    {
        lock (_lock)
        {
            _adopted.Remove(adopted.Slot.Node);
        }
    }

    private bool IsDue(string node) => !_triedAt.TryGetValue(node, out long at)
        || time.GetElapsedTime(at).TotalMilliseconds >= options.RetryMs;
}
