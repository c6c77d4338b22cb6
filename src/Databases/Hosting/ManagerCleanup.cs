using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Runs the <see cref="DecisionCleanup"/> for the log of a running manager. When a Client leaves, it also has all
/// databases scanned, because the log knows nothing of the branches that a database decides (ADR 0012).
/// </summary>
internal sealed class ManagerCleanup(DatabaseSet databases, WorkerParts parts)
{
    private readonly PeriodicJob _job = new(
        "the deletion of old decisions", TimeSpan.FromMilliseconds(DatabaseLimits.SweepMs), parts.Time, parts.Logger);

    private readonly FailureLog _failures = new(why => DatabasesLog.DecisionsNotDeleted(parts.Logger, why));
    private volatile bool _hasClientLeft;
    private long _dueMs = DatabaseLimits.SweepMs, _emptyUntilMs;

    private IEnumerable<KnownDatabase> Participants =>
        databases.Known.Where(one => databases.Tenants?.IsOnlyDecidedByLog(one.Name) != true);

    private IEnumerable<KnownDatabase> Deciders => Participants.Where(one => !parts.Registry.IsUnused(one.Name));

    public void ClientLeft()
    {
        _hasClientLeft = true;
        _job.Wake();
    }

    public Task RunAsync(CancellationToken stop) => _job.RunAsync(RunOnceAsync, stop);

    /// <summary>Returns false if there was nothing to delete.</summary>
    public async Task<bool> SweepAsync(CancellationToken stop)
    {
        (IReadOnlyList<string> seen, ulong log) = (databases.Seen.All, AssistedName.HashOf(parts.Self.Log));
        DecisionCleanup cleanup = new(log, Deciders, parts.Options.OnePhase, ParticipantsAsync);
        if (await cleanup.RunAsync(stop).ConfigureAwait(false) is { } shown)
        {
            databases.Seen.Forget(seen, shown.Select(one => one.DecidedAt?.Action).OfType<Guid>().ToHashSet());
        }

        int ofCalls = databases.Calls is { } calls ? await calls.CleanUpAsync(stop).ConfigureAwait(false) : 0;
        return cleanup.Deleted + ofCalls > 0;
    }

    private async Task<KnownDatabase[]?> ParticipantsAsync(CancellationToken cancel)
    {
        if (databases.IsOfOtherNode)
        {
            return null;
        }

        if (Participants.Select(one => one.Name).Intersect(databases.NotServed).FirstOrDefault() is { } missing)
        {
            throw new IOException($"{missing} is not served, so its prepared branches cannot be listed. "
                + UnreachableAdvice.For(missing));
        }

        await databases.Guard.ConfirmOwnerAsync(cancel).ConfigureAwait(false);
        return [.. Participants.Where(one => one.Database is not null)]; // the rest are duplicate names
    }

    private async Task RunOnceAsync(CancellationToken stop)
    {
        try
        {
            if (_hasClientLeft)
            {
                _hasClientLeft = false;
                await ScanAllAsync(stop).ConfigureAwait(false);
            }

            if (parts.NowMs >= _dueMs)
            {
                _dueMs = parts.NowMs + DatabaseLimits.SweepMs;
                await databases.Dropped.ForgetAllAsync(stop).ConfigureAwait(false);

                // After an empty sweep, the next ones are skipped, so that an idle log sends no statement. No decision
                // is kept for more than twice its retention time.
                if (parts.NowMs >= _emptyUntilMs && !await SweepAsync(stop).ConfigureAwait(false))
                {
                    _emptyUntilMs = parts.NowMs + (long)DecisionTable.Kept.TotalMilliseconds;
                }

                _failures.IsWell();
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            _failures.Say(e.Message);
        }

        _job.Interval = TimeSpan.FromMilliseconds(Math.Max(1, _dueMs - parts.NowMs));
    }

    /// <summary>
    /// Requests a scan of all databases, unless all of them report that they have no table of decisions.
    /// </summary>
    private async Task ScanAllAsync(CancellationToken stop)
    {
        Task<string?[]> clocks = Task.WhenAll(
            Deciders.Select(one => one.Database?.Decisions?.ClockAsync(stop) ?? Task.FromResult<string?>(null)));
        await ((Task)clocks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool decides = parts.Options.OnePhase.Count > 0 || !clocks.IsCompletedSuccessfully
            || (await clocks.ConfigureAwait(false)).Any(clock => clock is not null);
        foreach (DatabaseServer server in decides ? databases.All : [])
        {
            server.Worker.LookSoon();
        }
    }
}
