using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>
/// Recovers the slots that another version of the program has in another of this program's databases (ADR 0030). Such a
/// store is opened if it was in use at the start, or if a prepared branch has no log in the replica's own store. The
/// store is closed when all its slots are free.
/// </summary>
internal sealed class OtherStores(CcrSetup setup, SqlSlotStore own, SlotPlan plan) : IAsyncDisposable
{
    private const int PollMs = 1_000, RetryMs = 10_000;

    /// <summary>
    /// Limits how long an adopted slot is held. A service has one link for each slot name, and a live replica of the
    /// same name may need that link.
    /// </summary>
    private const int PollsWithSlotMax = 60;

    private readonly ConcurrentDictionary<SqlSlotStore, Adoption> _open = [];
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    /// <param name="inUse">The databases that are known to have slots of the application that are not free.</param>
    public void Start(string[] inUse) => _running = Task.WhenAll(
        from name in setup.Store.Databases
        where name != own.Info.Name
        select DetachedTask.Run(() => WatchAsync(name, inUse.Contains(name), _stopping.Token)));

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        _open.Keys.SelectMany(store => store.Problems.Select(store.HealthOf)).ToList().ForEach(findings.Add);
        return Task.WhenAll(_open.Values.Select(one => new AdoptionHealth(one).CheckAsync(findings, cancellation)));
    }

    /// <summary>Releases the adopted slots, and leaves them marked as unfinished.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync(string database, bool isInUse, CancellationToken stop)
    {
        while (true)
        {
            await plan.Time.DelayAsync(PollMs, stop).ConfigureAwait(false);
            if ((isInUse || own.UnknownBranches.Count > 0) && own.Seen.Any())
            {
                StoreSurvey survey = new(setup.Recovery, plan.Options.Application);
                isInUse = await survey.AskAsync(database, creates: false, stop).ConfigureAwait(false) switch
                {
                    { Facts: null, IsMissing: false } => isInUse,
                    { Facts.Slots: not SlotUse.None } => !await TryFinishAsync(database, stop).ConfigureAwait(false),
                    _ => false,
                };
                await plan.Time.DelayAsync(RetryMs, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> TryFinishAsync(string database, CancellationToken stop)
    {
        // Use a new tag. A replica that takes a slot from this process ends the sessions with the slot's tag, and
        // cannot see that this process is alive.
        StoreDatabases databases = new(setup.Recovery, database) { IsNamed = false, Tag = DatabaseStore.NewTag() };
        SqlSlotStore store = new(databases, plan.Options.Application, setup.Logger, plan.Time)
        {
            Heartbeat = { Failover = { LosesNothing = setup.IsStoreDeclaredLossless(database) } },
        };
        await using (store.ConfigureAwait(false))
        {
            store.StartForRecovery(row => IsNeeded(store, row));
            await store.Heartbeat.First.WaitAsync(stop).ConfigureAwait(false);
            if (Fingerprint.AreSame(store.Table.Origin, own.Table.Origin))
            {
                return true; // two names of one database
            }

            Adoption adoption = _open[store] = plan.AdoptionOf(store, static () => true);
            adoption.Start();
            try
            {
                return await WaitAsync(store, adoption, stop).ConfigureAwait(false);
            }
            finally
            {
                _open.TryRemove(store, out _);
                store.Heartbeat.BeginClose();
                await adoption.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>True when the store has shown that none of its slots is needed.</summary>
    private async Task<bool> WaitAsync(SqlSlotStore store, Adoption adoption, CancellationToken stop)
    {
        for (int polls = 0; polls < PollsWithSlotMax; polls = adoption.Adopted.Count > 0 ? polls + 1 : 0)
        {
            SlotRow[] rows = [.. store.Heartbeat.Seen.Rows];
            if (adoption.Adopted.Count == 0 && !Array.Exists(rows, row => IsNeeded(store, row)))
            {
                return rows.Length > 0;
            }

            await plan.Time.DelayAsync(PollMs, stop).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>
    /// True if a slot must be recovered or reported. A copied slot is reported only while a branch waits for it, and no
    /// store has the original.
    /// </summary>
    private bool IsNeeded(SqlSlotStore store, SlotRow row) => store.WasWrittenHere(row)
        ? row.Status != SlotRow.Free || HasUnknownBranch(row)
        : HasUnknownBranch(row)
            && !_open.Keys.Any(other => other.Seen.Any(one => one.IsTrusted && one.Identity.Log == row.Log));

    private bool HasUnknownBranch(SlotRow row) =>
        row.Epoch > 0 && own.UnknownBranches.Any(one => StoreBranches.EpochOf(one, row.Log) is not null);
}
