using System.Data.Common;
using Ccr.Resources.Xa;
using DotNetCore.CAP;
using DotNetCore.CAP.Transport;
using Microsoft.Extensions.DependencyInjection;
using Headers = System.Collections.Generic.IDictionary<string, string?>;

namespace Ccr.Messaging;

/// <summary>Stores a message in the current Ccr transaction, unless the caller has begun one of CAP's.</summary>
/// <param name="original">CAP's publisher, for all other messages.</param>
/// <param name="joined">
/// A second publisher, for Ccr transactions. A caller's tasks can share the Transaction property of the first
/// publisher, so Ccr does not set that property.
/// </param>
/// <param name="ccr">The runtime.</param>
/// <param name="database">The database of CAP's tables.</param>
internal sealed class JoiningPublisher(ICapPublisher original, ICapPublisher joined, CcrRuntime ccr, string database)
    : ICapPublisher
{
    private readonly string _database = ccr.Database(database).Name;

    public IServiceProvider ServiceProvider => original.ServiceProvider;

    public ICapTransaction? Transaction { get => original.Transaction; set => original.Transaction = value; }

    public Task PublishAsync<T>(
        string name, T? contentObj, string? callbackName = null, CancellationToken cancellationToken = default) =>
        JoinAsync(cap => cap.PublishAsync(name, contentObj, callbackName, cancellationToken), cancellationToken);

    public Task PublishAsync<T>(
        string name, T? contentObj, Headers headers, CancellationToken cancellationToken = default) =>
        JoinAsync(cap => cap.PublishAsync(name, contentObj, headers, cancellationToken), cancellationToken);

    public Task PublishDelayAsync<T>(
        TimeSpan delayTime, string name, T? contentObj, Headers headers,
        CancellationToken cancellationToken = default) => JoinAsync(
            cap => cap.PublishDelayAsync(delayTime, name, contentObj, headers, cancellationToken), cancellationToken);

    public Task PublishDelayAsync<T>(
        TimeSpan delayTime, string name, T? contentObj, string? callbackName = null,
        CancellationToken cancellationToken = default) => JoinAsync(
            cap => cap.PublishDelayAsync(delayTime, name, contentObj, callbackName, cancellationToken),
            cancellationToken);

    public void Publish<T>(string name, T? contentObj, string? callbackName = null) =>
        Join(cap => cap.Publish(name, contentObj, callbackName));

    public void Publish<T>(string name, T? contentObj, Headers headers) =>
        Join(cap => cap.Publish(name, contentObj, headers));

    public void PublishDelay<T>(TimeSpan delayTime, string name, T? contentObj, Headers headers) =>
        Join(cap => cap.PublishDelay(delayTime, name, contentObj, headers));

    public void PublishDelay<T>(TimeSpan delayTime, string name, T? contentObj, string? callbackName = null) =>
        Join(cap => cap.PublishDelay(delayTime, name, contentObj, callbackName));

    private async Task JoinAsync(Func<ICapPublisher, Task> publish, CancellationToken cancellation)
    {
        if (!DeferringDispatcher.IsInTransaction || HasCapTransaction())
        {
            await publish(original).ConfigureAwait(false);
            return;
        }

        // A scope may be bound to this thread, so it is used before the first wait.
        BranchTransaction branch = new(ServiceProvider.GetRequiredService<IDispatcher>());
        Func<bool> isUndone = () => false;
        ccr.AfterCommit(() => isUndone() ? Task.CompletedTask : branch.CommitAsync(CancellationToken.None));
        XaConnection connection = await ccr.OpenAsync(_database, cancellation).ConfigureAwait(false);
        branch.Use(connection);
        joined.Transaction = branch; // an AsyncLocal, which this method's end discards
        isUndone = await connection.Statements.TrackAsync(() => publish(joined)).ConfigureAwait(false);
    }

    private void Join(Action<ICapPublisher> publish) => Blocking.Run(JoinAsync(
        cap =>
        {
            publish(cap);
            return Task.CompletedTask;
        },
        CancellationToken.None));

    /// <summary>
    /// CAP's documented pattern may leave a committed transaction set. That transaction has no connection.
    /// </summary>
    private bool HasCapTransaction() => Transaction?.DbTransaction is not (null or DbTransaction { Connection: null });
}
