using System.Runtime.CompilerServices;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Lists the prepared branches of each database over recovery's own connections. It finishes no branch, and leaves the
/// schedule of scans as it is.
/// </summary>
internal sealed class DatabaseHealth(DatabaseSet databases, WorkerParts parts, bool isAdopted)
{
    public const string NotServed = "The manager does not serve it.";

    private readonly ConditionalWeakTable<DatabaseServer, Probe<IReadOnlyList<PreparedBranch>>> _probes = [];
    private readonly ConditionalWeakTable<DatabaseServer, ForeignBranchWatch> _foreign = [];

    public static void AddUnreachable(HealthFindings findings, string name, string cause)
    {
        findings.Read(ReadingNames.DatabaseUp, name, 0);
        findings.Add(ProblemTable.DatabaseUnreachable.Of(name, cause, findings.Ccrctl("orphans")));
    }

    /// <summary>
    /// Records a database that was read. The key in <paramref name="old"/> is true for an old branch whose manager
    /// runs.
    /// </summary>
    public static void AddPrepared(
        HealthFindings findings, string name, long[] ownAgesMs, ILookup<bool, (string, long, string)> old)
    {
        findings.Read(ReadingNames.DatabaseUp, name, 1);
        findings.Read(ReadingNames.Prepared, name, ownAgesMs.Length);
        findings.Read(ReadingNames.PreparedAgeMs, name, ownAgesMs.Length == 0 ? 0 : ownAgesMs.Max());
        findings.Read(ReadingNames.Orphaned, name, old[false].Count());
        findings.AddBranches(ProblemTable.PreparedBranches, name, [.. old[true]]);
        findings.AddBranches(ProblemTable.OrphanedBranches, name, [.. old[false]]);
    }

    /// <summary>
    /// Checks the registered databases. An adopted log's unused databases are skipped, because the dead process has
    /// left nothing there.
    /// </summary>
    public Task CheckAsync(HealthFindings findings, CancellationToken cancel) => Task.WhenAll(parts.Registry.All
        .Where(one => !isAdopted || !parts.Registry.IsUnused(one.Name))
        .Where(one => one.Connection.Length > 0 || databases.Slot is not { IsJustTaken: true })
        .Select(one => CheckAsync(findings, one.Name, cancel)));

    private async Task CheckAsync(HealthFindings findings, string name, CancellationToken cancel)
    {
        DatabaseServer? server = databases.Find(name);
        if (server is not { Worker.Refused: null })
        {
            Unreachable(server?.Worker.Refused ?? NotServed);
            return;
        }

        IReadOnlyList<PreparedBranch> shown;
        try
        {
            shown = await _probes.GetValue(server, _ => new(DatabaseLimits.Patience, parts.Time))
                .AskAsync(server.Database.ScanAsync, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            Unreachable(e is TimeoutException ? e.Message : server.Database.Explain(e));
            return;
        }

        Report(findings, name, server.Worker.Ages.Look(shown));
        if (!isAdopted && server.Database is SqlDatabase { Standbys: { } watch } sql)
        {
            await sql.RefreshStandbysAsync(isWanted: true, cancel).ConfigureAwait(false);
            AddStandbys(findings, name, watch);
        }

        if (!isAdopted && shown.Any(ForeignBranchWatch.IsOld))
        {
            IReadOnlyList<OrphanDetails> locks = await server.Database.OrphansAsync(cancel).ConfigureAwait(false);
            _foreign.GetOrCreateValue(server).Report(findings, name, shown, locks, parts.NowMs);
        }

        void Unreachable(string why)
        {
            if (databases.Tenants?.IsChanging(name, server) != true)
            {
                AddUnreachable(findings, name, UnreachableAdvice.NoAnswer(name, why));
            }
        }
    }

    /// <summary>A loss is reported from here until the manager has recorded it.</summary>
    private static void AddStandbys(HealthFindings findings, string name, StandbyWatch watch)
    {
        if (watch.Problem is { } problem)
        {
            findings.Add(problem);
        }

        if (watch.Ended.FindLoss() is { } loss)
        {
            findings.Add(ProblemTable.HeuristicDamage.Of(name, loss.Text, findings.Ccrctl("list --held")));
        }
    }

    private void Report(HealthFindings findings, string name, List<AgedBranch> all)
    {
        // The process's own manager reports the branches of others.
        List<AgedBranch> old = all.FindAll(one => one.AgeMs >= HealthLimits.PreparedMs && (one.IsOwn || !isAdopted));
        AddPrepared(
            findings, name, [.. all.Where(one => one.IsOwn).Select(one => one.AgeMs)],
            old.Select(one => (Aged: one, Replica: one.IsOwn ? null : ReplicaOf(one.Branch))).ToLookup(
                one => one.Aged.IsOwn || one.Replica is not null,
                one => (one.Aged.Branch.NativeName, one.Aged.AgeMs, one.Replica is { } replica
                    ? $"It belongs to {replica}, whose replica is alive."
                        + (one.Aged.Branch.Managed?.Call is { } call ? $" It waits for {call.Action.Owner}." : "")
                    : Why(one.Aged.Branch, one.Aged.IsOwn))));
    }

    /// <summary>The other slot of this application that has the branch, if that slot has an owner.</summary>
    private string? ReplicaOf(PreparedBranch branch) => databases.Guard.OtherOwners
        .FirstOrDefault(owner => StoreBranches.EpochOf(branch, owner.Log) <= owner.Epoch)?.Node.Value;

    private static string Why(PreparedBranch branch, bool isOwn) =>
        branch.IsOfNewerRelease ? "Only a newer release of Ccr can recover it. Start a replica of that release."
        : OutcomeTable.MayDecide(branch.DecidedAt)
            ? "Its application hangs, or its one-phase database is unreachable, on another machine, or a copy."
        : branch.Managed?.DeciderOrigin is not null
            ? "It began while the log store was down. Its deciding database is unreachable, or may be an old copy."
        : !isOwn ? $"Only the manager of its own log{(branch.Managed is { } name ? $", {name.Manager}," : "")} ends it."
        : !branch.MayBeEnded ? $"The manager's role may not finish the branches of the role {branch.Owner}."
        : branch.Managed?.Call is { } call
            ? $"The database of its caller {call.Action.Owner} decides. No replica of that application has answered."
        : branch.DecidedAt is not null
            ? "Its application hangs, or its deciding database is unreachable or no longer registered."
        : "Its application hangs, or its transaction is in doubt.";
}
