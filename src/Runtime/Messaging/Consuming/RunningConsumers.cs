using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>The consumers of a runtime that have started and not stopped.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class RunningConsumers
{
    private readonly ConcurrentDictionary<IConsumerSource, bool> _all = [];

    /// <summary>Held while a message runs that may have crashed a process.</summary>
    public SemaphoreSlim SuspectTurn { get; } = new(1, 1);

    public void Add(IConsumerSource consumer) => _all[consumer] = true;

    public void Remove(IConsumerSource consumer) => _all.TryRemove(consumer, out _);

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        ConsumerStatus[] all =
            await Task.WhenAll(_all.Keys.Select(one => one.StatusAsync(cancellation))).ConfigureAwait(false);
        Array.ForEach(all, one => one.Report(findings));
    }
}

/// <summary>A consumer of any broker, as the health report sees it.</summary>
internal interface IConsumerSource
{
    /// <summary>Returns the consumer's status within a few seconds. Throws only if it is cancelled.</summary>
    Task<ConsumerStatus> StatusAsync(CancellationToken cancellation);
}
