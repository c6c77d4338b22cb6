using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>
/// Finds the transactions whose messages are visible, and whose other data may not be (ADR 0034). Such a transaction
/// has prepared all its branches. So it has finished in a database if a scan that begins after its messages were read
/// shows no branch. For all that this process cannot scan, it needs a proof from the writer's log or from the caller.
/// </summary>
/// <param name="others">The program's other databases.</param>
/// <param name="parts">Gives access to the manager.</param>
internal sealed class UnfinishedTransactions(MessageDatabase[] others, RunningParts parts)
{
    /// <summary>How long a sweep waits for a caller's confirmation. A later response serves the next sweep.</summary>
    private const int CallerWaitMs = 100;

    private const string Advice =
        "If that is permanent, run 'ccrctl messages resend --unconfirmed --store env:CCR_STORE'";

    private readonly HashSet<string> _scanned = [.. others.Select(one => one.AddressHash)];
    private readonly BoundedCheck _scan = new("A database does not answer", parts.Time);
    private readonly BoundedCheck _logs = new("A manager does not answer", parts.Time);

    /// <summary>If true, a transaction with heuristic damage counts as unfinished.</summary>
    public bool WaitsAfterDamage { get; init; }

    /// <summary>Returns a reason for each <see cref="OutboxRow.Action"/> that is not proven to be finished.</summary>
    public async Task<Dictionary<string, string>> FindAsync(IEnumerable<OutboxRow> rows, CancellationToken stop)
    {
        Dictionary<string, string> reasons = [];
        Dictionary<string, OutboxAction> left = [];
        foreach (string text in rows.Select(row => row.Action).Where(text => text.Length > 0).Distinct())
        {
            if (OutboxAction.Parse(text) is { } action)
            {
                left[text] = action;
            }
            else if (!text.EndsWith(OutboxAction.Released, StringComparison.Ordinal))
            {
                reasons[text] = $"A row's transaction cannot be read. {Advice}";
            }
        }

        if (left.Count > 0 && others.Length > 0)
        {
            Hold(await _scan.RunAsync(() => ScanAsync(stop), stop).ConfigureAwait(false), "");
        }

        Pass(one => one.Has(OutboxAction.Released) || (!one.Has(OutboxAction.InLog) && IsScanned(one)));
        ILookup<AtomicActionId, CompletionKind> ended = await AskCallersAsync(left.Values, stop).ConfigureAwait(false);
        Hold(one => !one.IsJoined || ended.Contains(one.Id) ? null
            : $"The caller {one.Id.Owner} has not confirmed that {one.Id} has committed in all databases");
        Hold(one => WaitsAfterDamage && ended[one.Id].Contains(CompletionKind.Damaged)
            ? WriterLogs.Damaged(one)
            : null);
        Pass(one => one.IsJoined && !ended[one.Id].Contains(CompletionKind.Unreported));
        if (left.Count > 0)
        {
            WriterLogs logs = new(parts, IsScanned, WaitsAfterDamage);
            Hold(await _logs.RunAsync(() => logs.CheckAsync([.. left.Values], stop), stop).ConfigureAwait(false));
        }

        return reasons;

        void Pass(Func<OutboxAction, bool> isProven) => left = left.Where(one => !isProven(one.Value)).ToDictionary();

        void Hold(WhyUnfinished check, string advice = $". {Advice}")
        {
            foreach ((string text, OutboxAction action) in left)
            {
                if (check(action) is { } why)
                {
                    reasons[text] = why + advice;
                    left.Remove(text);
                }
            }
        }
    }

    private static async Task<IReadOnlyList<PreparedBranch>> ScanAsync(MessageDatabase database, CancellationToken stop)
    {
        try
        {
            return await database.Recovery.ScanDurablyAsync(stop).ConfigureAwait(false);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            throw new IOException($"The database {database.Name} cannot be scanned: {e.Message}", e);
        }
    }

    private bool IsScanned(OutboxAction action) => action.Databases.All(_scanned.Contains);

    private async Task<ILookup<AtomicActionId, CompletionKind>> AskCallersAsync(
        IEnumerable<OutboxAction> actions, CancellationToken stop)
    {
        AtomicActionId[] joined = [.. actions.Where(one => one.IsJoined).Select(one => one.Id).Distinct()];
        using Deadline deadline = new(BoundedCheck.Timeout, parts.Time, stop);
        IReadOnlyList<Completion> ended = joined.Length == 0 ? []
            : await CompletionQuery.AskAsync(parts.Client, joined, CallerWaitMs, deadline.Token).ConfigureAwait(false);
        return ended.ToLookup(one => one.Action, one => one.Kind);
    }

    private async Task<WhyUnfinished> ScanAsync(CancellationToken stop)
    {
        IReadOnlyList<PreparedBranch>[] scans =
            await Task.WhenAll(others.Select(one => ScanAsync(one, stop))).ConfigureAwait(false);
        PreparedBranch[] branches = [.. scans.SelectMany(scan => scan)];

        // Another deployment on the same server can have the same transaction IDs, but has other logs.
        HashSet<(LogIdentity, AtomicActionId)> managed =
            [.. branches.Select(one => one.Managed).OfType<XaName>().Select(name => (name.Manager.Log, name.Action))];
        HashSet<(ulong, Suffix)> assisted = [.. branches.Select(one => one.Assisted).OfType<AssistedName>()
            .Select(name => (name.LogHash, Suffix.OfCounter(name.Epoch, name.Counter)))];
        return action => managed.Contains((action.Writer.Log, action.Id))
            || assisted.Contains((AssistedName.HashOf(action.Writer.Log), action.Id.Suffix))
            ? $"{action.Id} still has a prepared branch"
            : null;
    }
}
