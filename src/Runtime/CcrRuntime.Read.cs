using System.Data;
using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.Resources.Xa;
using Ccr.SystemTransactions;

namespace Ccr;

/// <content>Reads of several databases at one point in time.</content>
public sealed partial class CcrRuntime
{
    /// <summary>
    /// Runs read-only work on one snapshot of several databases. Each Ccr transaction is visible in all of the
    /// databases or in none. A transaction that had returned before this call is visible. OpenAsync and UseCcr use the
    /// snapshot.
    /// </summary>
    /// <remarks>
    /// Commits pause for a moment before the work begins. The work itself delays no writer. After a transient error
    /// it runs again on a new snapshot, as with RunAsync.
    /// </remarks>
    /// <param name="databases">The names of all databases that the work reads.</param>
    /// <param name="work">The work, which cannot write, call a service, or open another database.</param>
    /// <param name="cancellationToken">Cancels the wait for the snapshot, and the work.</param>
    /// <exception cref="CcrRefusedException">No consistent snapshot could be taken. The message says why.</exception>
    /// <exception cref="InvalidOperationException">The method was called inside a transaction.</exception>
    public Task ReadAsync(
        IReadOnlyList<string> databases, Func<CancellationToken, Task> work,
        CancellationToken cancellationToken = default) =>
        ReadAsync(databases, work, CcrRunOptions.Default, cancellationToken);

    /// <inheritdoc cref="ReadAsync(IReadOnlyList{string}, Func{CancellationToken, Task}, CancellationToken)"/>
    /// <remarks>The default timeout is TransactionManager.MaximumTimeout. The isolation level is fixed.</remarks>
    [OverloadResolutionPriority(1)]
    public async Task ReadAsync(
        IReadOnlyList<string> databases, Func<CancellationToken, Task> work, CcrRunOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(databases);
        ArgumentNullException.ThrowIfNull(work);
        if (databases.Count == 0)
        {
            throw new ArgumentException("Name the databases that the work reads.", nameof(databases));
        }

        options ??= CcrRunOptions.Default;
        if (options.IsolationLevel is not (IsolationLevel.Unspecified or IsolationLevel.RepeatableRead))
        {
            throw new ArgumentException("ReadAsync always reads at RepeatableRead: set no level.", nameof(options));
        }

        if (TransactionContext.Locate().IsActive)
        {
            throw new InvalidOperationException(
                "ReadAsync begins a snapshot of its own, and cannot join a transaction. Call it outside, or in a "
                + "TransactionScope with the option Suppress.");
        }

        List<XaDatabase> read = [];
        foreach (string name in databases)
        {
            read.Add(await DatabaseAsync(name, cancellationToken).ConfigureAwait(false));
        }

        SnapshotReads reads = (await PartsAsync(cancellationToken).ConfigureAwait(false)).Snapshots;
        await RunAsync(
            cancel => reads.RunAsync(this, [.. read.Distinct()], work, options.RequireQuietDatabases, cancel),
            options with
            {
                IsolationLevel = IsolationLevel.RepeatableRead,
                Timeout = options.Timeout ?? Timeout.InfiniteTimeSpan,
            },
            cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ReadAsync(IReadOnlyList{string}, Func{CancellationToken, Task}, CancellationToken)"/>
    /// <returns>The result of the work.</returns>
    public Task<T> ReadAsync<T>(
        IReadOnlyList<string> databases, Func<CancellationToken, Task<T>> work,
        CancellationToken cancellationToken = default) =>
        ReadAsync(databases, work, CcrRunOptions.Default, cancellationToken);

    /// <inheritdoc cref="ReadAsync{T}(IReadOnlyList{string}, Func{CancellationToken, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public async Task<T> ReadAsync<T>(
        IReadOnlyList<string> databases, Func<CancellationToken, Task<T>> work, CcrRunOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        Task<T>? last = null;
        await ReadAsync(databases, Task (cancel) => last = work(cancel), options, cancellationToken)
            .ConfigureAwait(false);
        return await last!.ConfigureAwait(false);
    }
}
