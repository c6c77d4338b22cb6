using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Deletes the decisions of one log that no branch can need any more (ADR 0012). A mistake here splits a transaction,
/// so the rule exists only here. All branches of a transaction are prepared before its decision is written. So a
/// decision is needless if it existed before a scan of every participant began, and no scan shows its branch. A scan
/// counts only when the standbys have caught up with it, because a failover could otherwise bring the branch back.
/// </summary>
/// <param name="logHash">The log's hash, which is the prefix of the keys of its decisions.</param>
/// <param name="deciders">The databases that can prepare, and may hold decisions of the log.</param>
/// <param name="onePhase">The one-phase databases that may hold decisions of the log.</param>
/// <param name="participants">
/// Returns all databases in which the log may have branches, or null if the caller cannot be sure of that. It is called
/// after the deciders were read, because a later owner of the log may use other databases. It is called again after the
/// scans, because an address may have led to another server.
/// </param>
internal sealed class DecisionCleanup(
    ulong logHash,
    IEnumerable<KnownDatabase> deciders,
    IEnumerable<OutcomeTable> onePhase,
    Func<CancellationToken, Task<KnownDatabase[]?>> participants)
{
    private readonly List<(IDecisions Table, string Clock)> _clocks = [];
    private readonly List<(OutcomeTable Table, Guid[] Keys)> _oldKeys = [];

    /// <summary>How many decisions <see cref="RunAsync"/> has deleted.</summary>
    public int Deleted { get; private set; }

    /// <summary>The tables of decisions that the last run has found in <c>deciders</c>.</summary>
    public IEnumerable<IDecisions> Tables => _clocks.Select(one => one.Table);

    /// <summary>
    /// Runs the cleanup, and returns the branches that the scans listed. Returns null if nothing was scanned or
    /// deleted. Call it only once.
    /// </summary>
    /// <exception cref="IOException">A database does not respond. The message names the database.</exception>
    public async Task<PreparedBranch[]?> RunAsync(CancellationToken cancel)
    {
        IOException? unread = await ReadDecidersAsync(cancel).ConfigureAwait(false);
        PreparedBranch[]? shown = _clocks.Count + _oldKeys.Count == 0 ? null
            : await ScanParticipantsAsync(cancel).ConfigureAwait(false);
        if (shown is not null)
        {
            HashSet<Guid> needed = [.. shown.Select(one => one.DecidedAt?.Action).OfType<Guid>()];
            Deleted = (await Task.WhenAll(
                _clocks.Select(one => one.Table.SweepAsync(logHash, one.Clock, needed, cancel))
                    .Concat(_oldKeys.Select(one => one.Table.DeleteAsync(one.Keys.Except(needed), cancel))))
                .ConfigureAwait(false)).Sum();
        }

        return unread is null ? shown : throw unread;
    }

    /// <summary>Runs a query on a database. Returns null if the database was dropped.</summary>
    private static async Task<T?> QueryAsync<T>(
        KnownDatabase known, Func<IDatabase, Task<T>> query, CancellationToken cancel)
        where T : class?
    {
        try
        {
            return await query(known.Database!).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            return await known.IsDroppedAsync(cancel).ConfigureAwait(false) ? null
                : throw new IOException(UnreachableAdvice.NoAnswer(known.Name, known.Database!.Explain(e)), e);
        }
    }

    /// <summary>
    /// Reads the deciders' clocks, and the old keys of the one-phase databases. The failure of a one-phase database is
    /// returned instead of thrown. Such a database is no participant, so its failure must not prevent the cleanup of
    /// the others.
    /// </summary>
    private async Task<IOException?> ReadDecidersAsync(CancellationToken cancel)
    {
        KnownDatabase[] tables = [.. deciders.Where(one => one.Database?.Decisions is not null)];
        string?[] clocks = await Task.WhenAll(tables.Select(
            one => QueryAsync(one, database => database.Decisions!.ClockAsync(cancel), cancel))).ConfigureAwait(false);
        _clocks.AddRange(tables.Zip(clocks).Where(one => one.Second is not null)
            .Select(one => (one.First.Database!.Decisions!, one.Second!)));
        IOException? unread = null;
        foreach (OutcomeTable table in onePhase)
        {
            try
            {
                Guid[] keys = await table.ReadOldAsync(logHash, cancel).ConfigureAwait(false);
                _oldKeys.AddRange(keys.Length == 0 ? [] : [(table, keys)]);
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                unread = new IOException(UnreachableAdvice.NoAnswer(table.Name, e.Message), e);
            }
        }

        return unread;
    }

    private async Task<PreparedBranch[]?> ScanParticipantsAsync(CancellationToken cancel)
    {
        if (await participants(cancel).ConfigureAwait(false) is not { } before)
        {
            return null;
        }

        IReadOnlyList<PreparedBranch>?[] scans = await Task.WhenAll(before.Select(
            one => QueryAsync(one, database => database.ScanDurablyAsync(cancel), cancel))).ConfigureAwait(false);
        return await participants(cancel).ConfigureAwait(false) is { } after && !after.Except(before).Any()
            ? [.. scans.SelectMany(shown => shown ?? [])]
            : null;
    }
}
