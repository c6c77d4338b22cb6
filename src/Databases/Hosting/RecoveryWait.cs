namespace Ccr.Resources.Databases;

/// <summary>
/// Waits for recovery, for a manager that lives only as long as its program. Recovery has to finish before the program
/// starts its work, and before the program ends. A database that is down is not waited for.
/// </summary>
internal sealed class RecoveryWait(
    DatabaseSet databases, DatabaseRegistry registry, TimeProvider time, bool untilSettled)
{
    /// <summary>True if the manager stops next, and may leave its slot free.</summary>
    public bool IsLast { get; init; }

    /// <summary>Returns a message for each database in which prepared branches may be left.</summary>
    public async Task<IReadOnlyList<string>> FinishAsync(Func<bool> isOver, CancellationToken timeout)
    {
        string?[] left = await Task.WhenAll(
            databases.All.Select(one => FinishAsync(one.Definition.Name, isOver, timeout))).ConfigureAwait(false);
        return isOver() ? [] : [.. left.OfType<string>()];
    }

    /// <summary>Nobody recovers a free slot, so a failover must not bring back one of its branches.</summary>
    private static async Task<string?> AwaitStandbysAsync(DatabaseServer server, CancellationToken timeout)
    {
        Task wait = server.Database is SqlDatabase { Standbys.IsAsynchronous: true } sql
            ? sql.ScanDurablyAsync(timeout)
            : Task.CompletedTask;
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return wait.IsCompletedSuccessfully ? null : $"The standbys of {server.Definition.Name} may lack its commits.";
    }

    private async Task<string?> FinishAsync(string name, Func<bool> isOver, CancellationToken timeout)
    {
        string left = $"{name} does not answer.";
        Task<string?>? scan = null;
        DatabaseServer? scanned = null;
        // The server is looked up in each round. The configuration may replace or remove it, and its worker then no
        // longer responds.
        while (!isOver() && databases.Find(name) is { } server)
        {
            if (timeout.IsCancellationRequested)
            {
                return left;
            }

            scan = scanned == server ? scan! : server.Worker.ScanNowAsync(CancellationToken.None);
            scanned = server;
            Task pause = Task.Delay(TimeSpan.FromMilliseconds(DatabaseLimits.OrdersGapMs), time, timeout);
            await Task.WhenAny(scan, pause).ConfigureAwait(false);
            if (server.Worker.Refused is not null)
            {
                return null; // the same database is recovered under another name
            }

            if (scan.IsCompleted && databases.Find(name) == server)
            {
                if (await scan.ConfigureAwait(false) is { } why)
                {
                    // The worker has logged why. Nothing can be left in a database that this log has not used.
                    return registry.IsUnused(name)
                        || await databases.Dropped.TryForgetAsync(server, timeout).ConfigureAwait(false)
                        ? null
                        : $"{name}: {why}";
                }

                bool isClean = server.Worker is { OwnAtLastScan: 0, Unreachable: null } && server.IsIdle;
                if (isClean && (!untilSettled || server.Worker.IsSettled))
                {
                    return IsLast ? await AwaitStandbysAsync(server, timeout).ConfigureAwait(false) : null;
                }

                left = $"{name} has prepared branches that cannot be ended yet.";
                if (server.WaitsForOnePhase
                    || (server.WaitsForDecider && databases.All.Any(one => one.Worker.Unreachable is not null)))
                {
                    return left;
                }

                scanned = isClean ? server : null; // another scan would postpone the worker's follow-up scan
                await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return null;
    }
}
