using System.Data.Common;
using System.Globalization;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>What one database has reported in one round.</summary>
internal sealed record LockReading(List<LockWait> Waits, List<SessionOwner> Published, List<SessionChain> Chains);

/// <summary>
/// The deadlock detector's connection to one database. Its operations run in order, and never throw. A database that
/// is slow or has failed is left out, and does not delay the others.
/// </summary>
internal sealed class LockObserver(XaDatabase database, LineLog? log)
{
    private const int RetryMs = 1_000;
    private const int DeniedRetryMs = 30_000;

    private Task _last = Task.CompletedTask;
    private ILockViews? _views;
    private byte[] _published = [];
    private long _retryAtMs;
    private bool _hadWaits;

    public bool IsReady => _last.IsCompleted && Environment.TickCount64 >= _retryAtMs;

    public bool IsCached => _views is { IsCached: true };

    /// <summary>Reads the database's lock waits. Returns null if the database could not be read.</summary>
    /// <param name="waitingTwice">This process's share of what <see cref="ILockViews.ReadWaitsAsync"/> takes.</param>
    public async Task<LockReading?> ReadAsync(int[] waitingTwice)
    {
        LockReading? reading = null;
        await RunAsync(async views =>
        {
            // A chain may be extended only by a wait that is read after it.
            byte[][]? before = _hadWaits ? [.. await views.ReadPublishedAsync().ConfigureAwait(false)] : null;
            List<SessionOwner> owners = [.. (before ?? []).SelectMany(SessionOwner.Parse)];
            List<SessionChain> chains = [.. (before ?? []).SelectMany(SessionChain.Parse)];
            List<LockWait> waits = await views.ReadWaitsAsync([.. waitingTwice.Union(HoldersOf(owners, chains))])
                .ConfigureAwait(false);
            _hadWaits = waits.Count > 0;
            if (before is null && _hadWaits)
            {
                owners = [.. (await views.ReadPublishedAsync().ConfigureAwait(false)).SelectMany(SessionOwner.Parse)];
            }

            reading = new LockReading(waits, owners, chains);
        }).ConfigureAwait(false);
        return reading;
    }

    public Task PublishAsync(IEnumerable<SessionOwner> owners, IEnumerable<SessionChain> chains)
    {
        byte[] content = [.. SessionOwner.Format(owners), .. SessionChain.Format(chains)];
        return RunAsync(views =>
            content.AsSpan().SequenceEqual(_published) ? Task.CompletedTask : views.PublishAsync(_published = content));
    }

    public Task RunAsync(Func<ILockViews, Task> operation) => _last = RunAfterAsync(_last, operation);

    public async Task CloseAsync()
    {
        await _last.ConfigureAwait(false);
        await DisconnectAsync().ConfigureAwait(false);
    }

    /// <summary>Other processes publish a holder only if its transaction waits elsewhere.</summary>
    private static IEnumerable<int> HoldersOf(List<SessionOwner> owners, List<SessionChain> chains) =>
        owners.Where(one => !one.IsWaiting).Select(one => one.Session).Concat(chains.Select(one => one.Session))
            .Select(session => int.TryParse(
                session.Split(':')[0], NumberStyles.None, CultureInfo.InvariantCulture, out int backend) ? backend : 0);

    private async Task RunAfterAsync(Task previous, Func<ILockViews, Task> operation)
    {
        await previous.ConfigureAwait(false);
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            _views ??= await database.Engine.OpenLockViewsAsync(database.Pool.Driver).ConfigureAwait(false);
            await (_views is null ? Task.CompletedTask : operation(_views)).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            bool isDenied = e is DbException { SqlState: ['4', '2', ..] } violation // access rule violations
                && !database.Engine.IsTooManyConnections(violation);
            _retryAtMs = Environment.TickCount64 + (isDenied ? DeniedRetryMs : RetryMs);
            if (isDenied && !database.HasLoggedLockViews)
            {
                database.HasLoggedLockViews = true;
                log?.Warn(
                    $"Ccr cannot read the lock waits of {database.Name}, so only timeouts end a deadlock that involves "
                    + $"it. The DBA guide lists the privileges. {e.Message}");
            }

            await DisconnectAsync().ConfigureAwait(false);
        }
    }

    private async Task DisconnectAsync()
    {
        _published = [];
        try
        {
            if (Interlocked.Exchange(ref _views, null) is { } views)
            {
                await views.DisposeAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The connection was already broken.
        }
    }
}
