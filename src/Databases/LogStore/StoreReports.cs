using System.Collections.Concurrent;
using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

internal enum StoreProblemKind
{
    /// <summary>The store has lost confirmed writes.</summary>
    OldCopy,
    SlotInOldCopy,
    SlotDamaged,
    DatabaseMissing,
    DatabaseMoved,
    UnknownBranch,
    LaterFormat,
}

/// <summary>A problem of the store that needs an operator. Its subject is a slot or a database.</summary>
internal sealed record StoreProblem(StoreProblemKind Kind, string Subject, string Detail = "");

/// <summary>Reports the store's problems, in the log and in the health check.</summary>
internal sealed partial class StoreReports(string database, string table, ILogger logger, TimeProvider time)
{
    /// <summary>How long the health check reports a loss.</summary>
    private const long LossLastsMs = 3_600_000;

    private readonly ConcurrentDictionary<string, StoreProblem> _rejected = new(StringComparer.Ordinal);
    private volatile Tuple<StoreProblem, long>? _loss;

    /// <summary>True for a store in MariaDB or MySQL. ccrctl then needs --kind.</summary>
    public bool IsMySql { get; init; }

    /// <summary>The options that name this store in a printed command.</summary>
    public string StoreOptions => $" --store env:CCR_STORE{(IsMySql ? " --kind mysql" : "")}";

    /// <summary>
    /// True for a store other than the process's own. Both have slots of the same names, so each text names this store.
    /// </summary>
    public bool IsOtherStore { get; set; }

    /// <summary>A prepared branch whose log is not in the store, or null.</summary>
    public StoreProblem? Unknown { get; set => field = LogIfNew(field, value); }

    private StoreProblem? Loss => _loss is var (problem, untilMs) && untilMs > time.NowMs() ? problem : null;

    /// <summary>Lists the problems that need an operator now.</summary>
    /// <param name="abandoned">The rows that need an owner. Null while they are not known.</param>
    public IEnumerable<StoreProblem> Open(SlotRow[]? abandoned)
    {
        foreach (string version in _rejected.Keys.Where(key => abandoned?.All(row => row.Version != key) == true))
        {
            _rejected.TryRemove(version, out _);
        }

        return _rejected.Values.OrderBy(one => one.Subject, StringComparer.Ordinal).Prepend(Loss).Append(Unknown)
            .OfType<StoreProblem>().Concat((abandoned ?? []).Where(row => !row.IsUsable)
                .Select(row => new StoreProblem(StoreProblemKind.LaterFormat, row.Node, $"{row.Format}")));
    }

    /// <summary>Reports why a slot is not taken over, until its row changes.</summary>
    public void Reject(SlotRow row, StoreProblem why) =>
        _rejected[row.Version] = LogIfNew(_rejected.GetValueOrDefault(row.Version), why)!;

    public bool HasRejected(SlotRow row) => _rejected.ContainsKey(row.Version);

    /// <summary>Reports a sign that the store is an old copy (SEM-6).</summary>
    public void OldCopy(string evidence)
    {
        StoreProblem problem = new(StoreProblemKind.OldCopy, database, evidence);
        _loss = new(problem, time.NowMs() + LossLastsMs);
        LogIfNew(null, problem);
    }

    public string TextOf(StoreProblem problem)
    {
        (StoreProblemKind kind, string subject, string detail) = problem;
        string recover = $"ccrctl recover{StoreOptions} --slot {subject}";
        string accept = $"'{recover}', which first shows what would be committed and rolled back. Without ccrctl, "
            + $"if nothing was lost: UPDATE {table} SET origin = '{SlotRow.Accepted}' WHERE node = '{subject}'";
        string delete = $"finish its prepared branches manually, and run: '{recover} --discard'. Without ccrctl: "
            + $"DELETE FROM {table} WHERE node = '{subject}'";
        string store = IsOtherStore ? $"This concerns the other log store, in the database {database}. " : "";
        return store + kind switch
        {
            StoreProblemKind.SlotDamaged =>
                $"The log of the slot {subject} is damaged, and is not recovered. Please {delete}",
            StoreProblemKind.SlotInOldCopy =>
                $"The slot {subject} is not recovered, because the store is an old copy: it was restored, cloned or "
                + "failed over, and commit records may be missing. Unless it is a clone, run: "
                + $"{accept}. Otherwise, in a clone, {delete}",
            StoreProblemKind.DatabaseMissing =>
                $"The slot {subject} may have unfinished transactions in the database {detail}, which this program "
                + $"does not have. Start a replica that has it. If that database is no longer used, {delete}",
            StoreProblemKind.DatabaseMoved =>
                $"The slot {subject} may have unfinished transactions in the database {detail}, and this program has "
                + "none of that name at the same place. Start a replica that has it. If it has only moved, "
                + $"run: {accept}",
            StoreProblemKind.UnknownBranch =>
                $"The database {subject} has a prepared branch whose log is not in the store: {detail}. If another "
                + "version of this program keeps its log in another database, a replica that also has that database "
                + "recovers the branch. Start one if none is running. Otherwise it belongs to another application, or "
                + "the store is an old copy. No replica commits it or rolls it back in those two cases.",
            StoreProblemKind.LaterFormat =>
                $"A slot has the format {detail}, which this version of Ccr cannot recover. Start the newer one.",
            _ => $"The log store in the database {subject} is an old copy: {detail}. It was restored, cloned, "
                + "recreated or failed over. Unless it is a clone, compare the data: the last transactions before that "
                + "may be in only some of their databases.",
        };
    }

    public void FailedOver(string? proof) => DatabasesLog.StoreNotice(
        logger, $"The log store in the database {database} has failed over, and has lost no write of this process. "
        + (proof is not null
            ? $"{proof}, so all slots are recovered as usual."
            : "It is not known to have all writes of the others, so the slot of a dead replica will be reported."));

    public void CommittedDecided(string node, int branches) => DatabasesLog.StoreNotice(
        logger, $"Branches of the slot {node} had a commit decision from before the failover. Committed: {branches}.");

    public void Retired(string node) => SlotRetired(logger, node);

    public void Renewed(string node) => SlotRenewed(logger, node);

    public void Down(string why) => StoreUnreachable(logger, database, why);

    public void Up() => StoreReachable(logger, database);

    public void Lost(string why) => DatabasesLog.StoreNotice(logger, why);

    private StoreProblem? LogIfNew(StoreProblem? before, StoreProblem? now)
    {
        if (now != before && now is not null && TextOf(now) is var text)
        {
            StoreProblem(logger, text);
        }

        return now;
    }

    /// <summary>The store is an old copy, or something in it cannot be recovered.</summary>
    /// <remarks>Run <c>ccrctl check --store</c>. Do not delete its rows.</remarks>
    [LoggerMessage(50, LogLevel.Error, "{Text}")]
    private static partial void StoreProblem(ILogger logger, string text);

    /// <summary>The store does not answer.</summary>
    /// <remarks>Check its database. Do not switch to an empty store.</remarks>
    [LoggerMessage(51, LogLevel.Warning, "The log store in the database {Database} does not answer. {Why}")]
    private static partial void StoreUnreachable(ILogger logger, string database, string why);

    /// <summary>The store answers again.</summary>
    [LoggerMessage(52, LogLevel.Information, "The log store in the database {Database} answers again.")]
    private static partial void StoreReachable(ILogger logger, string database);

    /// <summary>A slot that could not be recovered had nothing unfinished, and is free.</summary>
    [LoggerMessage(1410, LogLevel.Information, "The slot {Node} has nothing unfinished, and is free again.")]
    private static partial void SlotRetired(ILogger logger, string node);

    /// <summary>A free slot from another copy of the store, or with other databases, has a new log.</summary>
    [LoggerMessage(
        1411, LogLevel.Information, "The free slot {Node} starts a new log, as its store or its databases differ.")]
    private static partial void SlotRenewed(ILogger logger, string node);
}
