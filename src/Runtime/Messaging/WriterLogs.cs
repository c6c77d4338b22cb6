using Ccr.AtomicActionLog;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;

namespace Ccr.Messaging;

/// <summary>
/// Checks in the log of a message's writer whether the transaction has finished. It has if the log's slot was freed, or
/// if the log's manager confirms it. That manager is the program's own, a node's, or one that recovers a slot in this
/// process.
/// </summary>
/// <param name="parts">Provides the managers.</param>
/// <param name="isScanned">True if the caller scans all of a transaction's databases itself.</param>
/// <param name="waitsAfterDamage">If true, a transaction with heuristic damage counts as unfinished.</param>
internal sealed class WriterLogs(RunningParts parts, Func<OutboxAction, bool> isScanned, bool waitsAfterDamage)
{
    private const int ListedActionsMax = 2_000;

    public static string Damaged(OutboxAction action) =>
        $"{action.Id} has heuristic damage, so its compensation waits for an operator";

    public async Task<WhyUnfinished> CheckAsync(OutboxAction[] actions, CancellationToken stop)
    {
        Dictionary<ManagerIdentity, WhyUnfinished> writers = [];
        foreach (IGrouping<ManagerIdentity, OutboxAction> group in
            actions.Where(one => !one.Has(OutboxAction.NoLog)).GroupBy(one => one.Writer))
        {
            bool isFinished =
                IsSlotFree(group.First()) || await WasSlotFreeAsync(group.First(), stop).ConfigureAwait(false);
            writers[group.Key] =
                isFinished ? _ => null : await QueryManagerAsync([.. group], stop).ConfigureAwait(false);
        }

        return action => action.Has(OutboxAction.NoLog) ? Unknown(action) : writers[action.Writer](action);
    }

    private static string Unknown(OutboxAction action) =>
        $"{action.Id} may have used a database or a service that this replica cannot check, and {action.Writer.Node} "
        + "has not confirmed its commit";

    /// <summary>A slot is freed only when nothing of its log is unfinished.</summary>
    private bool IsSlotFree(OutboxAction action)
    {
        ISlotStore? store = parts.Manager?.Runner.Store;
        if (store is not DirectoryStore)
        {
            return store?.Seen.Any(slot => slot.Status == SlotStatus.Free && action.IsKnownTo(slot.Identity)) == true;
        }

        NodeLayout layout = new(Path.Combine(Path.GetDirectoryName(parts.Layout.Root)!, action.Writer.Node.Value));
        return LogInspector.CleanStop(layout.LogDirectory)?.StartsWith($"{action.Writer.Log}", StringComparison.Ordinal)
            == true && !DirectorySlot.IsUnsettled(layout);
    }

    /// <summary>
    /// True if the slot was freed earlier. The next owner may take a free slot, and replace its log, before any sweep
    /// has seen it free.
    /// </summary>
    private async Task<bool> WasSlotFreeAsync(OutboxAction action, CancellationToken stop)
    {
        ManagerIdentity writer = action.Writer;
        return parts.Manager?.Runner.Store is SqlSlotStore store
            && store.Seen.Any(slot => slot.Identity.Node == writer.Node && slot.Identity.Epoch > writer.Epoch)
            && await Task.Run(() => store.ReadFinishedStarts(writer.Node.Value, stop).Any(action.IsKnownTo), stop)
                .ConfigureAwait(false);
    }

    private async Task<WhyUnfinished> QueryManagerAsync(OutboxAction[] actions, CancellationToken stop)
    {
        if (parts.Manager is not { } host || (host.Identity is { } own && actions[0].IsKnownTo(own)))
        {
            return await QueryManagerAsync(parts.Questions, actions, stop).ConfigureAwait(false);
        }

        SlotManager[] adopted = [.. host.Runner.Adoption?.Adopted ?? [], .. host.OldLogs?.Adopted ?? []];
        if (Array.Find(adopted, one => actions[0].IsKnownTo(one.Runtime.Self)) is not { } manager)
        {
            return Unknown;
        }

        ManagerQueries queries = new(manager.Slot.Layout.ManagerSocket, parts.Time);
        await using (queries.ConfigureAwait(false))
        {
            return await QueryManagerAsync(queries, actions, stop).ConfigureAwait(false);
        }
    }

    private async Task<WhyUnfinished> QueryManagerAsync(
        ManagerQueries queries, OutboxAction[] actions, CancellationToken stop)
    {
        // All responses must come from one session, because the next manager may have another log.
        ManagerSession session = await queries.SessionAsync(stop).ConfigureAwait(false);
        if (!actions[0].IsKnownTo(session.Identity))
        {
            return Unknown;
        }

        // The log has no record of a transaction that a database decides. But the manager can scan all its databases.
        Orphans? prepared = actions.All(isScanned) ? null
            : await session.RequestAsync(new AskOrphans(session.NextReference(), null), stop).ConfigureAwait(false)
                as Orphans;
        if (await session.RequestAsync(new AskActions(session.NextReference(), null, false, ListedActionsMax), stop)
            .ConfigureAwait(false) is not Actions listed || listed.Total > listed.Items.Count)
        {
            return _ => $"{session.Identity.Node} has too many open transactions to list them";
        }

        HashSet<AtomicActionId?> open =
        [
            .. listed.Items.Where(one => one.State is not (WirePhrases.EndedState or WirePhrases.DamagedState))
                .Select(one => one.Action),
            .. prepared?.Items.Select(one => one.Action) ?? [],
        ];
        HashSet<AtomicActionId> damaged =
            [.. listed.Items.Where(one => one.State == WirePhrases.DamagedState).Select(one => one.Action)];
        IReadOnlyList<string> unread =
            prepared is { More: false } ? prepared.Unanswered ?? prepared.Notes : ["all its databases"];
        return action => open.Contains(action.Id) ? $"{action.Id} has not finished at {session.Identity.Node}"
            : waitsAfterDamage && damaged.Contains(action.Id) ? Damaged(action)
            : unread.Count == 0 || isScanned(action) ? null
            : $"{session.Identity.Node} cannot look for branches of {action.Id} in {string.Join(", ", unread)}";
    }
}
