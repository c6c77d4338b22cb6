using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Every prepared branch of the node's databases, with what the log says of it. All databases are looked into at the
/// same time, and the manager is asked many questions at a time: thousands of branches, or a database that does not
/// answer, keep nobody waiting for long.
/// </summary>
internal sealed class OrphanList(WorkerParts parts, Verdicts verdicts, DecisionLookup decisions)
{
    /// <summary>What is not looked up by then is listed without it: who asks waits no longer than 10 s.</summary>
    private static readonly TimeSpan Enough = TimeSpan.FromSeconds(6);

    /// <summary>The branches are listed without their locks after this time.</summary>
    private static readonly TimeSpan LocksTimeout = TimeSpan.FromSeconds(4);

    private static readonly Verdict NotLookedUp = new(
        Fate.Undecided, "not looked up, for want of time: resolve-orphan does what the log says");

    public async Task<Orphans> OfAsync(IReadOnlyList<DatabaseServer> asked, CancellationToken cancel)
    {
        KnownNodes nodes = await verdicts.KnownNodesAsync(cancel).ConfigureAwait(false);
        Part[] all = await Task.WhenAll(asked.Select(one => OfOneAsync(one, nodes, cancel))).ConfigureAwait(false);
        string[] unanswered = [.. asked.Where((_, i) => all[i].Items is null).Select(one => one.Definition.Name)];
        return new Orphans(0, [.. all.SelectMany(one => one.Items ?? [])], [.. all.SelectMany(one => one.Notes)])
        {
            Unanswered = unanswered,
        };
    }

    private async Task<Part> OfOneAsync(DatabaseServer server, KnownNodes nodes, CancellationToken cancel)
    {
        string name = server.Definition.Name;
        if (server.Worker.Refused is { } refused)
        {
            return new Part(null, [$"{name}: {refused}"]);
        }

        using Deadline late = new(DatabaseLimits.Patience, parts.Time, cancel);
        try
        {
            return await LookAsync(server, nodes, late.Token).WaitAsync(late.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new Part(null, [
                $"{name}: {server.Worker.Unreachable ?? $"{server.Database.Product} does not answer in time."}"]);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            return new Part(null, [$"{name}: {server.Database.Explain(e)}"]);
        }
    }

    private async Task<Part> LookAsync(DatabaseServer server, KnownNodes nodes, CancellationToken cancel)
    {
        long since = parts.NowMs;
        IReadOnlyList<PreparedBranch> all = await server.Database.ScanAsync(cancel).ConfigureAwait(false);
        PreparedBranch[] here = [.. all.Where(one => one.IsHere)];
        Dictionary<string, OrphanDetails> costs = [];
        List<string> notes = [];
        using Deadline late = new(LocksTimeout, parts.Time, cancel);
        try
        {
            foreach (OrphanDetails one in here.Length == 0
                ? [] : await server.Database.OrphansAsync(late.Token).WaitAsync(late.Token).ConfigureAwait(false))
            {
                costs[one.NativeName] = one;
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            notes.Add($"{server.Definition.Name}: locks and waiting sessions could not be listed in time.");
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            notes.Add($"{server.Definition.Name}: locks and waiting sessions cannot be listed. "
                + server.Database.Explain(e));
        }

        (Dictionary<Guid, KnownDatabase> committed, _) = await decisions.ReadCommitsAsync(
            here.Where(one => verdicts.OfName(one, Claim.Of(one, parts.Self, server.Definition.Name), nodes)
                is { Fate: Fate.NotMine }),
            parts.Time, cancel).ConfigureAwait(false);
        Orphan[] items = new Orphan[here.Length];
        ParallelOptions options = new()
        {
            MaxDegreeOfParallelism = DatabaseLimits.QuestionsAtOnce,
            CancellationToken = cancel,
        };
        await Parallel.ForAsync(0, here.Length, options, async (i, cancel) =>
        {
            Claim? claim = Claim.Of(here[i], parts.Self, server.Definition.Name);
            Verdict verdict = verdicts.OfName(here[i], claim, nodes)
                ?? (parts.NowMs - since > Enough.TotalMilliseconds ? NotLookedUp
                : await verdicts.OfBranchAsync(server, claim!.Branch, here[i], cancel).ConfigureAwait(false));
            if (verdict.Fate == Fate.NotMine && here[i].DecidedAt is { } place
                && committed.TryGetValue(place.Action, out KnownDatabase? decider))
            {
                verdict = verdict.CommittedBy(decider);
            }

            items[i] = Of(server, here[i], claim, costs.GetValueOrDefault(here[i].NativeName), verdict);
        }).ConfigureAwait(false);
        return new Part(items, notes);
    }

    private static Orphan Of(
        DatabaseServer server, PreparedBranch found, Claim? claim, OrphanDetails? cost, Verdict verdict) => new(
        server.Definition.Name, found.NativeName, found.Owner, claim?.Branch.Action ?? found.Managed?.Action,
        claim?.Branch.Id ?? found.Managed?.Branch,
        (claim?.Promised ?? found.Managed?.Manager)?.ToString() ?? "",
        found.Age is { } age ? Math.Max(0, (long)age.TotalMilliseconds) : -1,
        cost?.LocksHeld ?? -1, cost?.SessionsBlocked ?? -1, verdict.Text)
        {
            Waiters = cost?.Waiters,
        };

    /// <summary>One database. Without items it could not be read.</summary>
    private sealed record Part(IReadOnlyList<Orphan>? Items, IReadOnlyList<string> Notes);
}
