using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Lists the prepared branches of one database, and tracks their ages. Callers share a scan only while the scan waits
/// for its connection. So each caller gets a scan that began after its request. The deletion of decisions and the
/// outbox rely on that. A scan that hangs delays no later scan.
/// </summary>
internal sealed class BranchScanner(ConnectionPool pool, XaDialect dialect, TimeProvider time)
{
    private TaskCompletionSource<IReadOnlyList<PreparedBranch>>? _pendingScan;
    private readonly BranchAges _ages = new();

    public async Task<IReadOnlyList<PreparedBranch>> ScanAsync(CancellationToken cancel)
    {
        TaskCompletionSource<IReadOnlyList<PreparedBranch>> own =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
        while (Interlocked.CompareExchange(ref _pendingScan, own, null) is { } shared)
        {
            await ((Task)shared.Task.WaitAsync(cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancel.ThrowIfCancellationRequested();
            if (!shared.Task.IsCanceled) // a canceled scan means that the caller who started it has given up
            {
                return await shared.Task.ConfigureAwait(false);
            }
        }

        Task<IReadOnlyList<PreparedBranch>> scan = pool.RepeatAsync(
            async connection =>
            {
                _ = Interlocked.CompareExchange(ref _pendingScan, null, own);
                return _ages.Add(await dialect.ScanAsync(connection, cancel).ConfigureAwait(false), time.NowMs());
            },
            cancel);
        await ((Task)scan).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = Interlocked.CompareExchange(ref _pendingScan, null, own);
        own.SetFromTask(scan);
        return await own.Task.ConfigureAwait(false);
    }
}

/// <summary>
/// Remembers when a scan first listed each branch, because MySQL and MariaDB do not report a branch's age.
/// </summary>
internal sealed class BranchAges
{
    private volatile Dictionary<string, long> _firstSeenMs = [];

    public IReadOnlyList<PreparedBranch> Add(IReadOnlyList<PreparedBranch> shown, long nowMs)
    {
        Dictionary<string, long> before = _firstSeenMs;
        Dictionary<string, long> since = _firstSeenMs = shown.Select(one => one.NativeName).Distinct()
            .ToDictionary(name => name, name => before.GetValueOrDefault(name, nowMs));
        return [.. shown.Select(
            one => one with { KnownAge = TimeSpan.FromMilliseconds(nowMs - since[one.NativeName]) })];
    }
}
