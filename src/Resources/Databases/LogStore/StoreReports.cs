using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>What the store tells the operator, in the log and in the health check.</summary>
internal sealed partial class StoreReports(string database, ILogger logger)
{
    /// <summary>How long the health check reports a loss, and a copy that shows no loss.</summary>
    private static readonly TimeSpan LossLasts = TimeSpan.FromHours(1), CopyLasts = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, (string Text, long? At)> _open = new(StringComparer.Ordinal);

    /// <summary>What needs an operator now.</summary>
    public IEnumerable<string> All => _open.ToArray().OrderBy(one => one.Key, StringComparer.Ordinal)
        .Where(one => one.Value.At is not { } at || Stopwatch.GetElapsedTime(at) < LastsOf(one.Key))
        .Select(one => one.Value.Text);

    /// <summary>Reports a condition, until it is cleared with null.</summary>
    public void Set(string subject, string? text)
    {
        if (text is null)
        {
            _open.TryRemove(subject, out _);
        }
        else if (_open.GetValueOrDefault(subject).Text != text)
        {
            _open[subject] = (text, null);
            StoreProblem(logger, text);
        }
    }

    public bool Has(string subject) => _open.ContainsKey(subject);

    /// <summary>Clears the conditions whose subject is over.</summary>
    public void Clear(Func<string, bool> isOver)
    {
        foreach (string subject in _open.Keys.Where(isOver))
        {
            _open.TryRemove(subject, out _);
        }
    }

    /// <summary>Reports a sign that the store is an old copy (SEM-6).</summary>
    public void OldCopy(string evidence, bool showsLoss = true)
    {
        string text = $"The log store in the database {database} is an old copy: {evidence}. It was restored, cloned, "
            + "recreated or failed over. Unless that was a failover to a synchronous standby, compare the data.";
        _open[showsLoss ? "old copy" : "other copy"] = (text, Stopwatch.GetTimestamp());
        StoreProblem(logger, text);
    }

    public void FailedOver(bool isSynchronous) => StoreNotice(
        logger, $"The log store in the database {database} has failed over, and has lost no write of this process. "
        + (isSynchronous
            ? "The standby was synchronous, so all slots are recovered as usual."
            : "It is not known to have all writes of the others, so the slot of a dead replica will be reported."));

    public void Down(string why) => StoreUnreachable(logger, database, why);

    public void Up() => StoreReachable(logger, database);

    public void Lost(string why) => StoreNotice(logger, why);

    public void SessionsStay(string why) => StoreNotice(
        logger, $"The sessions of a replica that was taken over cannot be ended, and may hold locks. {why}");

    private static TimeSpan LastsOf(string subject) => subject == "old copy" ? LossLasts : CopyLasts;

    [LoggerMessage(50, LogLevel.Error, "{Text}")]
    private static partial void StoreProblem(ILogger logger, string text);

    [LoggerMessage(51, LogLevel.Warning, "The log store in the database {Database} does not answer. {Why}")]
    private static partial void StoreUnreachable(ILogger logger, string database, string why);

    [LoggerMessage(52, LogLevel.Information, "The log store in the database {Database} answers again.")]
    private static partial void StoreReachable(ILogger logger, string database);

    [LoggerMessage(53, LogLevel.Warning, "{Text}")]
    private static partial void StoreNotice(ILogger logger, string text);
}
