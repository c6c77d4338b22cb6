using System.Text;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>
/// Finds the transactions whose messages are visible, and whose other data may not be. Such a transaction has prepared
/// all its branches. So it is finished if a scan that begins after its messages were read shows none of them. A
/// service also asks the transaction's root.
/// </summary>
/// <param name="others">The program's other databases.</param>
/// <param name="parts">Has the manager.</param>
internal sealed class UnfinishedTransactions(MessageDatabase[] others, RunningParts parts)
{
    private const int ActionsAskedFor = 2_000;

    /// <summary>A later answer serves the next sweep.</summary>
    private const int CallerWaitMs = 100;

    /// <summary>A younger row's slot may have been taken since the last heartbeat.</summary>
    private const int SlotsSeenMs = 2_500;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2), AfterFailure = TimeSpan.FromMilliseconds(200);

    private Task<Func<AtomicActionId, bool>>? _scan;
    private string? _scanFailure, _otherVersion;
    private AtomicActionId? _awaited;

    /// <summary>True if transactions include services or tenants. No scan sees those: the manager is asked.</summary>
    public bool AsksManager { get; set; }

    /// <summary>Ends the actions of all replicas that have the same databases as this one.</summary>
    public string DatabasesSuffix { get; } = SuffixOf(others.Select(one => one.Name));

    /// <summary>Why the last rows could not be checked, or null.</summary>
    public string? WhyUnknown => _scanFailure ?? _otherVersion ?? (_awaited is not { } action ? null
        : $"The caller {action.Owner} has not confirmed that {action} has committed in all databases");

    /// <summary>Returns those of the rows' transactions that are not known to be finished.</summary>
    public async Task<HashSet<string>> FindAsync(List<OutboxRow> rows, CancellationToken stop)
    {
        HashSet<string> unfinished = await FindHereAsync(rows, stop).ConfigureAwait(false);
        unfinished.UnionWith(OfOtherVersions(rows));
        Dictionary<AtomicActionId, string> joined = rows.Where(row => row is { IsJoined: true, ActionId: not null })
            .DistinctBy(row => row.ActionId).ToDictionary(row => row.ActionId!, row => row.Action);
        if (joined.Count > 0)
        {
            using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(stop);
            late.CancelAfter(Patience);
            foreach (Completion ended in await CompletionQuery
                .AskAsync(parts.Client, [.. joined.Keys], CallerWaitMs, late.Token).ConfigureAwait(false))
            {
                joined.Remove(ended.Action);
            }

            unfinished.UnionWith(joined.Values);
        }

        _awaited = joined.Keys.FirstOrDefault();
        return unfinished;
    }

    private static string SuffixOf(IEnumerable<string> names)
    {
        byte[] all = Encoding.UTF8.GetBytes(string.Join('/', names.Order(StringComparer.Ordinal)));
        return $"{OutboxRow.DatabasesSeparator}{(uint)StableHash.Of64(all):x8}";
    }

    /// <summary>
    /// This replica may be unable to scan a database of the writer. So it leaves the row to the owner of the writer's
    /// slot, until that slot is free.
    /// </summary>
    private IEnumerable<string> OfOtherVersions(List<OutboxRow> rows)
    {
        HashSet<NodeName> busy = OtherBusySlots();
        bool isStoreDown = parts.Replica is { Identity: null };
        List<OutboxRow> left = rows.FindAll(row =>
            !row.IsJoined && !row.Action.EndsWith(DatabasesSuffix, StringComparison.Ordinal) && row.ActionId is { } id
            && (row.AgeMs < SlotsSeenMs || isStoreDown || busy.Contains(id.Owner.Node)));
        _otherVersion = left.Find(row => row.AgeMs >= SlotsSeenMs)?.ActionId is { } first
            ? $"The slot {first.Owner.Node} had other databases than this replica, and may not have finished {first}"
            : null;
        return left.Select(row => row.Action);
    }

    private HashSet<NodeName> OtherBusySlots() => parts.Manager is not { } manager ? []
        : [.. (manager.Runner.Store?.Seen ?? []).Where(slot => slot.Status != SlotStatus.Free)
            .Select(slot => slot.Identity.Node).Where(node => node != manager.Identity?.Node)];

    private async Task<HashSet<string>> FindHereAsync(List<OutboxRow> rows, CancellationToken stop)
    {
        HashSet<string> actions = [.. rows.Select(row => row.Action).Where(action => action.Length > 0)];
        if (actions.Count == 0 || (others.Length == 0 && !AsksManager))
        {
            return [];
        }

        if (_scan is { IsCompleted: false })
        {
            return actions; // a database that does not answer must not delay the messages that need no scan
        }

        TimeSpan patience = _scan is { IsCompletedSuccessfully: false } ? AfterFailure : Patience;
        _scan = ScanAsync(stop);
        try
        {
            Func<AtomicActionId, bool> isUnfinished = await _scan.WaitAsync(patience, stop).ConfigureAwait(false);
            _scanFailure = null;
            return [.. rows.Where(row => row.ActionId is { } id
                    && (isUnfinished(id) || (!row.IsJoined && row.AgeMs < SlotsSeenMs && IsOfOtherManager(id))))
                .Select(row => row.Action)];
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            _scanFailure = _scan.IsCompleted ? Printable.Clause(e.Message) : "A database does not answer";
            return actions;
        }
    }

    private static async Task<IReadOnlyList<PreparedBranch>> ScanAsync(MessageDatabase database, CancellationToken stop)
    {
        try
        {
            return await database.UseAsync(connection => database.Kind.Dialect.ScanAsync(connection, stop), stop)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            throw new IOException($"The database {database.Name} cannot be scanned: {e.Message}", e);
        }
    }

    private bool IsOfOtherManager(AtomicActionId action) =>
        AsksManager && parts.Manager is { } manager && action.Owner.Node != manager.Identity?.Node;

    private async Task<AtomicActionId[]> AtManagerAsync(CancellationToken stop)
    {
        Actions listed = await parts.Questions.AskAsync<Actions, AskActions>(
            reference => new AskActions(reference, null, Held: false, ActionsAskedFor), stop).ConfigureAwait(false);
        return listed.Total <= listed.Items.Count
            ? [.. listed.Items.Where(one => one.State is not (WirePhrases.EndedState or WirePhrases.DamagedState))
                .Select(one => one.Action)]
            : throw new IOException("The manager has too many open transactions to list them.");
    }

    private async Task<Func<AtomicActionId, bool>> ScanAsync(CancellationToken stop)
    {
        IReadOnlyList<PreparedBranch>[] scans =
            await Task.WhenAll(others.Select(one => ScanAsync(one, stop))).ConfigureAwait(false);

        // Another deployment on the same server can have the same transaction IDs. So a branch in another database
        // counts only where no slot shows that its transaction has finished.
        PreparedBranch[] branches = [.. scans.SelectMany(scan => scan)
            .Where(one => one.IsHere || parts.Replica is null || one.Managed?.DeciderOrigin is not null)];
        HashSet<AtomicActionId> unfinished = [.. branches.Select(one => one.Managed?.Action).OfType<AtomicActionId>()];

        // An assisted branch has only the suffix of its transaction's ID in its name.
        HashSet<Suffix> assisted = [.. branches.Select(one => one.Assisted).OfType<AssistedName>()
            .Select(name => Suffix.OfCounter(name.Epoch, name.Counter))];
        HashSet<NodeName> elsewhere = [];
        if (AsksManager)
        {
            // A manager keeps a transaction until its services have confirmed. A free slot has no such transaction.
            elsewhere = OtherBusySlots();
            unfinished.UnionWith(await AtManagerAsync(stop).ConfigureAwait(false));
        }

        return id => unfinished.Contains(id) || assisted.Contains(id.Suffix) || elsewhere.Contains(id.Owner.Node);
    }
}
