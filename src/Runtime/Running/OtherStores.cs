using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Resources.Databases;

namespace Ccr;

/// <summary>
/// Recovers the slots that another version of the program has in another of this program's databases (ADR 0030). It
/// opens such a store only while a prepared branch has no log in the replica's own store.
/// </summary>
internal sealed class OtherStores(CcrSetup setup, SqlSlotStore own, SlotPlan plan) : IAsyncDisposable
{
    private const int PollMs = 1_000;

    /// <summary>A branch of another application can stay for long, and has its log in none of the databases.</summary>
    private const int RetryMs = 10_000;

    private readonly ConcurrentDictionary<SqlSlotStore, Adoption> _open = [];
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    public void Start() => _running = Task.WhenAll(setup.Store.Databases.Where(name => name != own.Info.Name)
        .Select(name => DetachedTask.Run(() => WatchAsync(name, _stopping.Token))));

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        _open.Keys.SelectMany(store => store.Problems.Select(store.HealthOf)).ToList().ForEach(findings.Add);
        return Task.WhenAll(_open.Values.Select(one => new AdoptionHealth(one).CheckAsync(findings, cancellation)));
    }

    /// <summary>Releases the slots. Another replica continues with what is unfinished.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync(string database, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(PollMs, stop).ConfigureAwait(false);
            if (own.UnknownBranches.Count > 0)
            {
                if (await HasSlotsAsync(database, stop).ConfigureAwait(false))
                {
                    await RecoverAsync(database, stop).ConfigureAwait(false);
                }

                await Task.Delay(RetryMs, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> HasSlotsAsync(string database, CancellationToken stop)
    {
        StoreSurvey survey = new(setup.Recovery, plan.Options.Application);
        await using (survey.ConfigureAwait(false))
        {
            return await survey.AskAsync(database, creates: false, stop).ConfigureAwait(false)
                is { Facts.Slots: not SlotUse.None };
        }
    }

    private async Task RecoverAsync(string database, CancellationToken stop)
    {
        StoreDatabases databases = new(setup.Recovery, database) { IsNamed = false };
        SqlSlotStore store = new(databases, plan.Options.Application, setup.Logger, plan.Time);
        await using (store.ConfigureAwait(false))
        {
            store.StartForRecovery(HasUnknownBranch);
            await store.Heartbeat.First.WaitAsync(stop).ConfigureAwait(false);
            Adoption adoption = _open[store] = plan.AdoptionOf(store, static () => true);
            adoption.Start();
            try
            {
                while (adoption.Adopted.Count > 0 || store.Heartbeat.Seen.Rows.Any(HasUnknownBranch))
                {
                    await Task.Delay(PollMs, stop).ConfigureAwait(false);
                }
            }
            finally
            {
                _open.TryRemove(store, out _);
                store.Heartbeat.BeginClose();
                await adoption.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private bool HasUnknownBranch(SlotRow row) =>
        row.Epoch > 0 && own.UnknownBranches.Any(one => StoreBranches.EpochOf(one, row.Log) is not null);
}
