using Ccr.Client;

namespace Ccr.Resources.Databases;

/// <summary>
/// The poll of one database during an outage of the store (ADR 0031). Its session is the only trace by which other
/// replicas find this process if it freezes. They end that session too, so the first branches after a pause poll again.
/// </summary>
internal sealed class OutagePoll(StandaloneRecovery recovery, SqlDatabase database)
{
    /// <summary>
    /// How long a poll stays valid. Other replicas wait longer than this before they end a silent process's sessions.
    /// </summary>
    private const int FreshMs = 3_000;

    /// <summary>
    /// How long each branch polls again after a pause. Other replicas end a silent process's sessions in several
    /// rounds, which can hit a session that was opened after the pause.
    /// </summary>
    private const int AtRiskMs = 10_000;

    private const long Never = long.MinValue;

    private long _sentAtMs = Never, _atRiskUntilMs = Never;

    /// <summary>When the last successful poll began.</summary>
    public long SentAtMs => Volatile.Read(ref _sentAtMs);

    /// <summary>True if the polling session may be missing.</summary>
    public bool IsDue =>
        recovery.Time.NowMs() is var now && (now - FreshMs > SentAtMs || now < Volatile.Read(ref _atRiskUntilMs));

    /// <summary>Polls, and ends the sessions of the processes that have stopped polling.</summary>
    public Task RunAsync(CancellationToken cancel) =>
        TrackAsync(() => recovery.Sessions.EndSilentAsync(database, isPolling: true, cancel));

    /// <summary>
    /// Only restores the polling session. A failure stops no transaction, because no outcome depends on that session.
    /// </summary>
    public async Task RestoreAsync(CancellationToken cancel)
    {
        using Deadline deadline = new(DatabaseLimits.Patience, recovery.Time, cancel);
        await TrackAsync(() => recovery.Sessions.ReadPollersAsync(database, isPolling: true, deadline.Token))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task TrackAsync(Func<Task> poll)
    {
        (long before, long began) = (SentAtMs, recovery.Time.NowMs());
        await poll().ConfigureAwait(false);
        if (before != Never && recovery.Time.NowMs() is var now && now - before > FreshMs)
        {
            Volatile.Write(ref _atRiskUntilMs, now + AtRiskMs);
        }

        Volatile.Write(ref _sentAtMs, began);
    }
}
