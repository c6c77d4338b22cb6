using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Limits recovery's connections to the tenants' databases on one server, however many those are.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to release.")]
internal sealed class ServerGate(TimeProvider time)
{
    /// <summary>How long a connection stays open for the next statement in the same database.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(20);

    private const int ConnectionsMax = 8;

    private readonly SemaphoreSlim _free = new(ConnectionsMax);

    /// <summary>The caller disposes of the result when it no longer uses its connection.</summary>
    /// <exception cref="TimeoutException">All connections to the server stayed in use until the timeout.</exception>
    public async Task<SemaphoreLease> EnterAsync(CancellationToken cancel)
    {
        using Deadline deadline = new(DatabaseLimits.Patience, time, cancel);
        try
        {
            return await _free.EnterAsync(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new TimeoutException($"Recovery's {ConnectionsMax} connections to its server are all waiting.");
        }
    }
}
