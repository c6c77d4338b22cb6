using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Waits until the standbys of one database's server have a write (ADR 0046). It has no connection of its own: one of
/// the waiting callers reads the positions on its connection, for all of them.
/// </summary>
internal sealed partial class StandbyWatch(string database, StandbySql sql, Func<RiskList> risks, TimeProvider time)
{
    /// <summary>A server without receivers is asked for new ones at most so often.</summary>
    private const int AskGapMs = 100;

    /// <summary>A reading that has shown nothing to wait for is repeated after this time.</summary>
    private const int QuietMs = 60_000;

    /// <summary>The reader's connection may hang, or lead to an old primary. The others then use their own.</summary>
    private static readonly TimeSpan SharedMax = TimeSpan.FromMilliseconds(250);

    /// <summary>A write can wait for the end of one timed position, and then for its own.</summary>
    private const int WaitMsMax = (2 * KnownStandby.StallMs) + 1_000;

    /// <summary>A pause takes longer than a nearby standby, so a wait has none during its first milliseconds.</summary>
    private const int UnpausedMs = 5, PauseMsMax = 20;

    private readonly Lock _lock = new();
    private TaskCompletionSource? _reading;
    private long _begun, _askAtMs;

    /// <summary>True if a commit has to read the text of <see cref="StandbySql.SendersAsync"/>.</summary>
    public bool MustAsk => Quiet is not { } quiet || StandbySql.HasReceivers(quiet.Senders)
        || time.NowMs() >= Volatile.Read(ref _askAtMs);

    /// <summary>Multiplies the time that a standby may take. Tests raise it, so that load leaves none out.</summary>
    public int Patience { get; set; } = 1;

    /// <summary>The commits of the application, for the time after a failover.</summary>
    public EndedBranches Ended { get; } = new(database, time);

    /// <inheritdoc cref="StandbySql.IsReadWithWrite"/>
    public bool IsReadWithWrite => sql.IsReadWithWrite;

    /// <summary>The last reading, if that is recent and has shown nothing to wait for.</summary>
    private View? Quiet => _view is { NeedsNoWait: true } view && time.NowMs() - view.AtMs < QuietMs ? view : null;

    /// <summary>Call it before the statement that writes.</summary>
    public Wait Begin() => new(this, Quiet, time.GetTimestamp());

    /// <summary>
    /// Returns when the standbys have all that the connection's server has shown so far. Throws what the driver throws.
    /// </summary>
    public async Task AwaitAsync(DbConnection connection, CancellationToken cancel)
    {
        StandbyQuery query = StandbyQuery.On(connection, cancel);
        string senders = await SendersAsync(query).ConfigureAwait(false);
        if (senders != Quiet?.Senders && (StandbySql.HasReceivers(senders) || HasStandbys))
        {
            await AwaitAsync(query, senders, shares: true, cancel).ConfigureAwait(false);
        }
    }

    public Task<string> SendersAsync(StandbyQuery query) => sql.SendersAsync(query);

    /// <summary>The same for a server that has returned <paramref name="senders"/> before or with the write.</summary>
    /// <param name="query">Runs a query on the writer's connection.</param>
    /// <param name="senders">The wait fails if the connection leads to another server by now.</param>
    /// <param name="shares">False for a caller that must not depend on the thread pool.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async ValueTask<Replication> AwaitAsync(
        StandbyQuery query, string senders, bool shares, CancellationToken cancel)
    {
        (string life, long began) = (StandbySql.LifeOf(senders), time.GetTimestamp());
        if (!await IsReadableAsync(query, life).ConfigureAwait(false))
        {
            return default;
        }

        // A reading that begins now has a position after the write.
        View view = await NextAsync(query, life, Volatile.Read(ref _begun), 0, shares, cancel).ConfigureAwait(false);
        long position = view.Flushed;
        while (view.Awaited < position && time.GetElapsedTime(began).TotalMilliseconds is var ms
            && ms < WaitMsMax * Patience)
        {
            int pauseMs = ms < UnpausedMs ? 0 : Math.Clamp((int)ms / 10, 1, PauseMsMax);
            view = await NextAsync(query, life, view.Number, pauseMs, shares, cancel).ConfigureAwait(false);
        }

        // For a synchronous standby, the server itself has waited only for the write, and the position may be later.
        return view is { NeedsNoWait: true, HasStandbys: true }
            ? default
            : new(view.Reign, position, IsRead: true, view.NeedsNoWait || (position > 0 && view.Confirmed >= position));
    }

    /// <summary>Takes a reading, and waits for nothing. Throws what the driver throws.</summary>
    public async Task RefreshAsync(DbConnection connection, CancellationToken cancel)
    {
        StandbyQuery query = StandbyQuery.On(connection, cancel);
        string life = StandbySql.LifeOf(await SendersAsync(query).ConfigureAwait(false));
        await IsReadableAsync(query, life).ConfigureAwait(false);
        await ReadAsync(query, life, 0).ConfigureAwait(false);
    }

    private static ExplainedException Replaced() => new(
        RefusalCode.AssociationLost, "The server has restarted or failed over before its standbys had the write.");

    private async ValueTask<Replication> AwaitCommitAsync(
        StandbyQuery query, string senders, long began, CancellationToken cancel)
    {
        long written = time.GetTimestamp();
        Replication result = await AwaitAsync(query, senders, shares: true, cancel).ConfigureAwait(false);
        if (result.IsComplete && !_isAdvised)
        {
            Count(time.GetElapsedTime(began, written), time.GetElapsedTime(written));
        }

        return result;
    }

    /// <summary>Returns a reading of this server with a higher number than <paramref name="after"/>.</summary>
    private async ValueTask<View> NextAsync(
        StandbyQuery query, string life, long after, int pauseMs, bool shares, CancellationToken cancel)
    {
        TaskCompletionSource? own = null;
        while (shares && own is null)
        {
            Task shared;
            lock (_lock)
            {
                if (_view is { } last && last.Number > after && last.Life == life)
                {
                    return last;
                }

                shared = (_reading ??= own = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            if (own is null)
            {
                await shared.WaitAsync(SharedMax, time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancel.ThrowIfCancellationRequested();
                shares = shared.IsCompleted;
                EndReading(shared);
            }
        }

        try
        {
            return await ReadAsync(query, life, pauseMs).ConfigureAwait(false);
        }
        finally
        {
            EndReading(own?.Task);
            own?.SetResult();
        }
    }

    /// <summary>Lets the next caller read.</summary>
    private void EndReading(Task? reading)
    {
        lock (_lock)
        {
            _reading = _reading?.Task == reading ? null : _reading;
        }
    }

    /// <summary>The wait for one write of the application. The default value waits for nothing.</summary>
    internal readonly struct Wait(StandbyWatch? watch, View? quiet, long began)
    {
        /// <summary>True if <see cref="EndAsync"/> is expected to use the connection.</summary>
        public bool IsExpected => watch is not null && quiet is null;

        /// <summary>Waits for the write. Throws what the driver throws.</summary>
        /// <param name="connection">The connection that has written.</param>
        /// <param name="senders">What the statement has read, or null unless it had to (<see cref="MustAsk"/>).</param>
        /// <param name="cancel">Ends the wait.</param>
        public ValueTask<Replication> EndAsync(DbConnection connection, string? senders, CancellationToken cancel)
        {
            return watch is null ? default
                : watch.IsReadWithWrite ? watch.AfterWriteAsync(connection, senders, quiet, began, cancel)
                : watch.AskAfterWriteAsync(connection, quiet, began, cancel);
        }
    }

    private ValueTask<Replication> AfterWriteAsync(
        DbConnection connection, string? senders, View? quiet, long began, CancellationToken cancel)
    {
        if (senders is not null && senders != quiet?.Senders)
        {
            return AwaitCommitAsync(StandbyQuery.On(connection, cancel), senders, began, cancel);
        }

        Asked(senders);
        return new(new Replication(quiet?.Reign, (quiet?.Flushed + 1) ?? 0, IsRead: false, IsComplete: true));
    }

    /// <summary>A server without a log is read only when it has taken the place of another one.</summary>
    private async ValueTask<Replication> AskAfterWriteAsync(
        DbConnection connection, View? quiet, long began, CancellationToken cancel)
    {
        if (sql.ServerOf(connection) is not var (life, hasLog) || (!hasLog && (_view?.Life ?? life) == life))
        {
            return default;
        }

        string? senders = quiet?.Life != life ? $"{life}/?/?"
            : MustAsk ? await SendersAsync(StandbyQuery.On(connection, cancel)).ConfigureAwait(false)
            : null;
        return await AfterWriteAsync(connection, senders, quiet, began, cancel).ConfigureAwait(false);
    }

    private void Asked(string? senders)
    {
        if (senders is not null)
        {
            Volatile.Write(ref _askAtMs, time.NowMs() + AskGapMs);
        }
    }
}
