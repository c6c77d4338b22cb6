using Ccr.Client;
using DotNetCore.CAP.Internal;
using DotNetCore.CAP.Persistence;
using DotNetCore.CAP.Transport;

namespace Ccr.Messaging;

/// <summary>
/// Holds messages until the Ccr transaction has committed. CAP dispatches them when its own transaction commits, and
/// on a managed connection that is only a savepoint.
/// </summary>
internal sealed class DeferringDispatcher(IDispatcher inner, CcrRuntime ccr) : IDispatcher
{
    public static bool IsInTransaction => TransactionContext.Locate().IsActive;

    public ValueTask StartAsync(CancellationToken stoppingToken) => inner.StartAsync(stoppingToken);

    public ValueTask EnqueueToPublish(MediumMessage message) =>
        new(DispatchAsync(() => inner.EnqueueToPublish(message).AsTask()));

    public Task EnqueueToScheduler(MediumMessage message, DateTime publishTime, object? transaction = null) =>
        DispatchAsync(() => inner.EnqueueToScheduler(message, publishTime, transaction));

    public ValueTask EnqueueToExecute(MediumMessage message, ConsumerExecutorDescriptor? descriptor = null) =>
        inner.EnqueueToExecute(message, descriptor);

    public void Dispose() => inner.Dispose();

    private Task DispatchAsync(Func<Task> dispatch)
    {
        if (!IsInTransaction)
        {
            return dispatch();
        }

        ccr.AfterCommit(dispatch);
        return Task.CompletedTask;
    }
}
