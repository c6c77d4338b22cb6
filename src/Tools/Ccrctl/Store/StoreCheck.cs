using Ccr.Ccrctl.Messages;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Common.Time;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>ccrctl check of a log store: what its tables and the databases show, even if no replica runs.</summary>
internal static class StoreCheck
{
    /// <summary>MariaDB and MySQL do not tell the age of a branch. There, one is old after so long.</summary>
    private const int WatchMs = 5_000, LookMs = 250;

    private const string NoSlots = "This database holds no log, so no application was checked. Name the database with "
        + "the log, which is usually the application's first one. If this is it, start the application.";

    public static async Task<NodeHealth> RunAsync(StoreRequest request, CancellationToken cancel)
    {
        await using ReadOnlyDatabase store = await request.ConnectAsync(cancel);
        await using StoreOrphans databases = new(request, store) { SkipsRemoved = true };
        await databases.ConnectAsync(null, cancel);
        HashSet<string> earlier = [.. (await databases.ScanAsync(null, cancel)).Select(one => one.Branch.NativeName)];
        long sinceMs = Environment.TickCount64;
        long AgeOf(PreparedBranch branch) => branch.Age is { } age ? Math.Max(0, (long)age.TotalMilliseconds)
            : earlier.Contains(branch.NativeName) ? Math.Max(1, Environment.TickCount64 - sinceMs)
            : 0;

        (StoredSlot Slot, string Liveness)[] slots = await StoreStatus.WatchAsync(store, null, cancel);
        List<(string Database, PreparedBranch Branch)> shown = [];
        Branch[] branches = [];
        async ValueTask<bool> KnowsAgesAsync()
        {
            shown = await databases.ScanAsync(null, cancel);
            branches = [.. shown.Where(one => !one.Branch.IsForeign)
                .Select(one => new Branch(one.Database, one.Branch, AgeOf(one.Branch)))];
            return !branches.Any(one => one is { Found.Age: null, IsOld: false, AgeMs: > 0 });
        }

        await Poll.UntilAsync(KnowsAgesAsync, TimeSpan.FromMilliseconds(LookMs), TimeProvider.System, cancel);

        HealthFindings findings = new(store.Name, null);
        if (slots.Length == 0)
        {
            findings.Add(ProblemTable.CheckFailed.Of(store.Name, NoSlots, ""));
        }

        await AddForeignAsync(findings, databases, shown, cancel);
        AddDatabases(findings, databases, branches, slots);
        ILookup<string, string> rejections = slots.SelectMany(one => ReportedProblems.Of(one.Slot, one.Liveness))
            .Where(one => one.Kind == ProblemKinds.StoreDegraded).ToLookup(one => one.Node, one => $" {one.Cause}");
        HashSet<string> running =
            [.. slots.Where(one => one.Liveness == StoreStatus.Alive).Select(one => one.Slot.Application)];
        string restoreAdvice =
            running.Count == 0 && store.Kind.Name == ConnectionUrl.PostgreSql ? AfterRestoreAdvice(request) : "";
        foreach ((StoredSlot slot, string liveness) in slots)
        {
            string nextStep = slot.Note is not null ? restoreAdvice
                : running.Contains(slot.Application)
                    ? " A running replica normally does so within seconds. Otherwise read its health check."
                    : $" No replica runs for {slot.Application}: start one, and it recovers the slot.{restoreAdvice}";
            findings.Include(OfSlot(slot, liveness, branches, rejections[slot.Row.Node].FirstOrDefault(), nextStep));
        }

        ReportedProblems.Add(findings, slots);
        NodeHealth report = findings.ToReport();
        HealthFindings all = new(store.Name, null);
        all.Include(report with
        {
            Problems = [.. report.Problems.Select(
                one => one.Command.Length == 0 ? one : one with { Command = one.Command + request.AdviceOptions })],
        });
        await OutboxCheck.AddAsync(all, request, databases, [.. slots.Select(one => one.Slot.Application)], cancel);
        return all.ToReport();
    }

    /// <summary>A restore looks like a store whose replicas have died. A replica's start would spoil it.</summary>
    private static string AfterRestoreAdvice(StoreRequest request) =>
        " Only if this is a restored backup of Ccr, first run "
        + $"'ccrctl after-restore BACKUP-DIR --production{request.AdviceOptions}', or for staging the "
        + "same with --copy.";

    /// <summary>Sessions give up and come again, so it waits a while for one.</summary>
    private static async Task AddForeignAsync(
        HealthFindings findings, StoreOrphans databases, List<(string Database, PreparedBranch Branch)> shown,
        CancellationToken cancel)
    {
        long endMs = Environment.TickCount64 + WatchMs;
        foreach (IGrouping<string, PreparedBranch> old in shown
            .Where(one => ForeignBranchWatch.IsOld(one.Branch)).GroupBy(one => one.Database, one => one.Branch))
        {
            await Poll.UntilAsync(TryReportAsync, TimeSpan.FromMilliseconds(LookMs), TimeProvider.System, cancel);

            async ValueTask<bool> TryReportAsync()
            {
                if (await databases.LocksAsync(old.Key, cancel) is not { } locks)
                {
                    return true;
                }

                bool isDue = Environment.TickCount64 >= endMs || locks.Any(
                    one => one.SessionsBlocked > 0 && old.Any(branch => branch.NativeName == one.NativeName));
                if (isDue)
                {
                    new ForeignBranchWatch().Report(findings, old.Key, old, locks, Environment.TickCount64);
                }

                return isDue;
            }
        }
    }

    private static void AddDatabases(
        HealthFindings findings, StoreOrphans databases, Branch[] branches, (StoredSlot Slot, string Liveness)[] slots)
    {
        foreach ((string name, string why, bool isDown) in databases.Failures)
        {
            if (isDown)
            {
                DatabaseHealth.AddUnreachable(findings, name, why);
            }
            else
            {
                findings.Failed(name, why);
            }
        }

        foreach (string name in databases.Answering.Select(one => one.Name).Distinct())
        {
            Branch[] here = [.. branches.Where(one => one.Database == name)];
            ILookup<bool, (string, long, string)> old = here.Where(one => one.IsOld)
                .Select(one => (Branch: one, Owner: Array.Find(slots, slot => one.IsOf(slot.Slot))))
                .ToLookup(one => one.Owner.Liveness == StoreStatus.Alive, one => (
                    one.Branch.Found.NativeName, one.Branch.AgeMs,
                    one.Owner.Slot is null ? "Its log is not in this store."
                        : $"It belongs to {one.Owner.Slot.Row.Node}, whose replica is {one.Owner.Liveness}."));
            Branch[] own = [.. here.Where(one => slots.Any(slot => one.IsOf(slot.Slot)))];
            DatabaseHealth.AddPrepared(findings, name, [.. own.Select(one => one.AgeMs)], old);
        }
    }

    /// <summary>A takeover has failed only if a living replica reports its rejection of the slot.</summary>
    private static NodeHealth OfSlot(
        StoredSlot slot, string liveness, Branch[] branches, string? rejection, string nextStep)
    {
        string node = slot.Row.Node;
        HealthFindings findings = new(node, null);
        if (!slot.Row.IsUsable)
        {
            findings.Failed(node, $"The slot {node} was not checked: {slot.Unread}.");
            return findings.ToReport();
        }

        if (slot.Note is { } note && (slot.Row.Status != SlotRow.Free || slot.Damage is not null))
        {
            findings.Add(ProblemTable.StoreNeedsOperator.Of(
                node, $"The slot {node} needs an operator: {note}. In a clone, add --discard.",
                findings.Ccrctl($"recover --slot {ShellWord.Quoted(node)}")));
        }

        bool isAbandoned = liveness != StoreStatus.Alive && slot.Row.Status != SlotRow.Free;
        if (isAbandoned)
        {
            ProblemRow row = rejection is null ? ProblemTable.TakeoverPending : ProblemTable.TakeoverFailed;
            findings.Add(row.Of(
                node, $"The replica of {node} is {liveness}, and no other replica has taken its slot over yet."
                + (rejection ?? nextStep),
                findings.Ccrctl("status")));
        }

        // The end of a transaction is not flushed. With a living owner, only an old branch shows that it still waits.
        long AgeOf(StoredAction action) => branches
            .FirstOrDefault(one => one.IsOld && action.Action.Equals(one.Found.Managed?.Action))?.AgeMs ?? -1;
        ActionStatus[] held =
        [
            .. slot.Unfinished.Where(one => one.Damages.Count > 0
                    || (one is { Outcome: Outcome.InDoubt, Note: "" } && (isAbandoned || AgeOf(one) >= 0)))
                .Select(one => new ActionStatus(
                    one.Action, one.Branch, one.Superior, "", AgeOf(one), one.Outcome, [], one.Damages, "")),
        ];
        findings.AddTransactions(held, [.. held.Where(one => one.Damages.Count == 0)]);
        NodeHealth report = findings.ToReport();
        return report with
        {
            Readings = [.. report.Readings.Where(one => one.Name is ReadingNames.InDoubt or ReadingNames.Damaged)],
        };
    }

    private sealed record Branch(string Database, PreparedBranch Found, long AgeMs)
    {
        public bool IsOld => AgeMs >= (Found.Age is null ? WatchMs : HealthLimits.PreparedMs);

        public bool IsOf(StoredSlot slot) => StoreBranches.EpochOf(Found, slot.Row.Log) is not null;
    }
}
