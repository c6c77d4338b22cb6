using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Looks after the databases that decide (ADR 0012): when a Client leaves, and one of them does, all are scanned for
/// what it may have left behind, of which the log knows nothing. And it deletes decisions that nobody can need any
/// more: all databases were scanned after a deciding one's clock was read, and show no branch that waits for them.
/// While one of them cannot be scanned, nothing is deleted.
/// </summary>
internal sealed class DecisionSweep(DatabaseSet databases, WorkerParts parts)
{
    private readonly PeriodicJob _job = new(
        "the deletion of old decisions", TimeSpan.FromMilliseconds(DatabaseLimits.SweepMs), parts.Time, parts.Logger);

    private readonly FailureLog _failures = new(why => DatabasesLog.DecisionsNotDeleted(parts.Logger, why));
    private volatile bool _hasOneLeft;
    private long _sweepAtMs = DatabaseLimits.SweepMs;

    /// <summary>A Client is gone.</summary>
    public void ClientLeft()
    {
        _hasOneLeft = true;
        _job.Wake();
    }

    /// <summary>Works until told to stop.</summary>
    public Task RunAsync(CancellationToken stop) => _job.RunAsync(RunOnceAsync, stop);

    /// <summary>Returns how many it deleted.</summary>
    public async Task<int> SweepAsync(CancellationToken stop)
    {
        List<(IDecisions Decisions, string Clock)> deciding = await DecidingAsync(stop).ConfigureAwait(false);
        OnePhaseSweep onePhase = new(databases.OnePhase, parts.Self.Log);
        bool hasOld = await onePhase.ReadAsync(stop).ConfigureAwait(false);
        if ((deciding.Count == 0 && !hasOld) || databases.IsOfOtherNode)
        {
            return 0;
        }

        if (parts.Registry.All.FirstOrDefault(known => Matters(known.Name) && databases.Find(known.Name) is null)
            is { } missing)
        {
            throw new IOException($"{missing.Name} is not served, so its prepared branches cannot be listed. "
                + UnreachableAdvice.For(missing.Name));
        }

        // After the clocks were read: a later owner's decisions are younger, and may concern other databases.
        await databases.Guard.ConfirmOwnerAsync(stop).ConfigureAwait(false);
        IReadOnlyList<string> seen = databases.Seen.All;
        HashSet<Guid> prepared = [];
        foreach (DatabaseServer server in Servers.Where(one => one.Worker.Refused is null))
        {
            IReadOnlyList<PreparedBranch>? shown =
                await AskAsync(server, cancel => ScanAsync(server.Database, cancel), stop).ConfigureAwait(false);
            prepared.UnionWith((shown ?? []).Select(one => one.DecidedAt?.Action).OfType<Guid>());
        }

        databases.Seen.Forget(seen, prepared);
        int deleted = 0;
        foreach ((IDecisions decisions, string clock) in deciding)
        {
            deleted += await decisions.SweepAsync(parts.Self.Log, clock, prepared, stop).ConfigureAwait(false);
        }

        return deleted + await onePhase.DeleteAsync(prepared, stop).ConfigureAwait(false);
    }

    private DatabaseServer[] Servers => [.. databases.All.Where(one => Matters(one.Definition.Name))];

    private bool Matters(string database) => databases.Tenants?.IsOnlyDecidedByLog(database) != true;

    /// <summary>A branch that is gone needs its decision until the standbys know that, too.</summary>
    private static async Task<IReadOnlyList<PreparedBranch>> ScanAsync(IDatabase database, CancellationToken cancel)
    {
        IReadOnlyList<PreparedBranch> shown = await database.ScanAsync(cancel).ConfigureAwait(false);
        await database.AwaitStandbysAsync(cancel).ConfigureAwait(false);
        return shown;
    }

    private async Task RunOnceAsync(CancellationToken stop)
    {
        try
        {
            if (_hasOneLeft)
            {
                _hasOneLeft = false;
                await LookAsync(stop).ConfigureAwait(false);
            }

            if (parts.NowMs >= _sweepAtMs)
            {
                _sweepAtMs = parts.NowMs + DatabaseLimits.SweepMs;
                await databases.Dropped.ForgetAllAsync(stop).ConfigureAwait(false);
                await SweepAsync(stop).ConfigureAwait(false);
                _failures.IsWell();
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            _failures.Say(e.Message);
        }

        _job.Interval = TimeSpan.FromMilliseconds(Math.Max(1, _sweepAtMs - parts.NowMs));
    }

    private async Task LookAsync(CancellationToken stop)
    {
        bool decides = true; // unless all say that they do not
        try
        {
            decides = databases.OnePhase.Count > 0 || (await DecidingAsync(stop).ConfigureAwait(false)).Count > 0;
        }
        finally
        {
            foreach (DatabaseServer server in decides ? databases.All : [])
            {
                server.Worker.LookSoon();
            }
        }
    }

    private async Task<List<(IDecisions Decisions, string Clock)>> DecidingAsync(CancellationToken stop)
    {
        List<(IDecisions, string)> deciding = [];
        foreach (DatabaseServer server in Servers)
        {
            if (server.Database.Decisions is { } decisions && server.Worker.Refused is null
                && !parts.Registry.IsUnused(server.Definition.Name)
                && await AskAsync(server, decisions.ClockAsync, stop).ConfigureAwait(false) is { } clock)
            {
                deciding.Add((decisions, clock));
            }
        }

        return deciding;
    }

    /// <summary>
    /// Null of a database that was dropped. Where one cannot be asked, the exception says which.
    /// </summary>
    private static async Task<T?> AskAsync<T>(
        DatabaseServer server, Func<CancellationToken, Task<T>> ask, CancellationToken stop)
        where T : class?
    {
        try
        {
            return await ask(stop).ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            if (await server.IsDroppedAsync(stop).ConfigureAwait(false))
            {
                return null;
            }

            throw new IOException(DatabaseHealth.NoAnswer(server.Definition.Name, server.Database.Explain(e)), e);
        }
    }
}
