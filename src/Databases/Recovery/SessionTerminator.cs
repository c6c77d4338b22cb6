using System.Collections.Concurrent;
using Ccr.Client;
using Microsoft.Extensions.Logging;

namespace Ccr.Resources.Databases;

/// <summary>
/// Ends the open transactions of processes that are dead, frozen or cut off, so that their locks end. A wrong suspicion
/// costs the process a retry, and changes no outcome: a prepared branch outlives its session. Each database is handled
/// separately, and is retried until it responds.
/// </summary>
internal sealed class SessionTerminator(DatabaseCatalog catalog, ILogger logger, CancellationToken stop)
{
    /// <summary>Statements that were on their way can begin more transactions, so sessions are ended again.</summary>
    private const int Rounds = 3, RejectionsMax = 60, PauseMs = 1_000;

    /// <summary>A living process uses a session of its recovery, or closes it, in a fraction of this time.</summary>
    private const int SilentSeconds = 5;

    private readonly ConcurrentDictionary<(DatabaseDefinition, string Tags), Task> _running = [];
    private readonly ConcurrentDictionary<string, string[]> _silent = new(StringComparer.Ordinal);
    private string? _lastLogged;

    /// <summary>True for the tag of a process that is known to be alive.</summary>
    public Func<string, bool> IsAlive { get; init; } = _ => false;

    public bool IsBusy => _running.Any(one => !one.Value.IsCompleted);

    public void End(IEnumerable<string> tags)
    {
        string[] others = [.. tags.Where(tag => tag.Length == 16 && tag.All(char.IsAsciiHexDigit)
            && tag != catalog.Options.SessionTag).Distinct()];
        _running.Where(one => one.Value.IsCompleted).ToList().ForEach(one => _running.TryRemove(one));
        foreach (DatabaseDefinition database in others.Length == 0 ? [] : catalog.Definitions)
        {
            _ = _running.GetOrAdd((database, string.Concat(others)), _ => Task.Run(() => EndAsync(database, others)));
        }
    }

    /// <summary>
    /// Ends the transactions of processes that have stopped during an outage of the store, when there are no
    /// heartbeats. During an outage each process polls all databases, so a stopped process leaves an idle session
    /// behind. A process must look idle in two calls, because all sessions look idle after a server has hung.
    /// </summary>
    /// <param name="database">A database that has just been scanned.</param>
    /// <param name="isPolling">True if this process polls the database.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task EndSilentAsync(SqlDatabase database, bool isPolling, CancellationToken cancel)
    {
        List<(string Tag, long IdleSeconds)> sessions =
            await ReadPollersAsync(database, isPolling, cancel).ConfigureAwait(false);
        string[] silent = [.. sessions.GroupBy(one => one.Tag, one => one.IdleSeconds)
            .Where(process => process.Min() >= SilentSeconds).Select(process => process.Key)];
        string[] stopped = [.. silent.Intersect(_silent.GetValueOrDefault(database.Name, []))];
        if (Array.Find(stopped, tag => tag != catalog.Options.SessionTag && !IsAlive(tag)) is { } first
            && Interlocked.Exchange(ref _lastLogged, first) != first)
        {
            DatabasesLog.StoreNotice(
                logger, $"The replica with the session tag {first} is frozen or cut off. Its transactions are ended.");
        }

        End(stopped);
        _silent[database.Name] = silent;
    }

    /// <summary>Lists the polling sessions. If this process polls, it leaves such a session of its own.</summary>
    public async Task<List<(string Tag, long IdleSeconds)>> ReadPollersAsync(
        SqlDatabase database, bool isPolling, CancellationToken cancel)
    {
        string? own = isPolling ? catalog.Options.SessionTag : null;
        return catalog.Node is not { } node ? [] : await database.UseAsync(
            connection => database.Kind.Store!.ReadPollersAsync(connection, node, own, cancel), cancel)
            .ConfigureAwait(false);
    }

    private async Task EndAsync(DatabaseDefinition definition, string[] tags)
    {
        bool wasLogged = false;
        for (int rounds = 0, rejections = 0; rounds < Rounds && rejections < RejectionsMax;)
        {
            using Deadline deadline = new(DatabaseLimits.Patience, catalog.Time, stop);
            try
            {
                if (Array.FindAll(tags, tag => !IsAlive(tag)) is [_, ..] gone && catalog[definition] is var database)
                {
                    await database.RunAsync(
                            c => database.Kind.Store!.EndSessionsAsync(c, gone, deadline.Token), deadline.Token)
                        .ConfigureAwait(false);
                }

                rounds++;
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                bool isDown = TransientErrors.IsTransient(e) || e is TimeoutException or OperationCanceledException;
                rejections += isDown ? 0 : 1;
                if (!wasLogged)
                {
                    wasLogged = true;
                    DatabasesLog.SessionsNotEnded(logger, $"{definition.Name}: {e.Message}");
                }
            }

            await catalog.Time.DelayAsync(PauseMs, stop).ConfigureAwait(false);
        }
    }
}
