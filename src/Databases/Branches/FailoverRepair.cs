using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Microsoft.Extensions.Logging;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>
/// Watches a database while one of its standbys may lack what this process has ended there (ADR 0046). After a failover
/// it ends the branches that are prepared again, and has the manager record the commits that are lost.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class FailoverRepair(XaDatabase database)
{
    private const int GuidLength = 36;

    /// <summary>After this time without a transaction, only recovery and the health check look at the server.</summary>
    private const int WatchMs = KnownStandby.ForgottenMs;

    /// <summary>The pauses while a standby is expected to catch up, and after that.</summary>
    private const int BusyPauseMs = 200, IdlePauseMs = 1_000, BusyMs = 10_000;

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _reporting = new(1);
    private volatile CcrClient? _client;
    private long _usedAtMs;
    private bool _isRunning, _isRepairDue;
    private string? _leftOut;

    /// <summary>Records the outcome of a branch. It does no I/O.</summary>
    /// <param name="client">The client of the branch's transaction, or null in a Server without one.</param>
    /// <param name="branch">The branch.</param>
    public void Add(CcrClient? client, EndedBranch branch)
    {
        if (database.Standbys is not { } watch || client is null)
        {
            return;
        }

        if (_client != client)
        {
            (_client, watch.FailedOver) = (client, OnFailover);
        }

        if (branch.Commits)
        {
            database.Proofs?.Committed(branch.Replication);
        }

        bool isLate = branch.Replication.Reign?.End is not null;
        if (isLate || watch.IsAsynchronous)
        {
            watch.Ended.Add(branch);
            Start(watch, repairs: isLate);
        }
        else if (branch.Commits)
        {
            watch.Ended.Add(branch with { Name = "" }); // a server that Ccr has never seen may be promoted
        }
    }

    private void OnFailover() => Start(database.Standbys!, repairs: true);

    private void Start(StandbyWatch watch, bool repairs)
    {
        lock (_lock)
        {
            (_usedAtMs, _isRepairDue) = (database.Time.NowMs(), _isRepairDue || repairs);
            if (!_isRunning)
            {
                _isRunning = true;
                _ = DetachedTask.Run(() => RunAsync(watch));
            }
        }
    }

    private async Task RunAsync(StandbyWatch watch)
    {
        while (NextPauseMs(watch) is { } pauseMs)
        {
            await database.Time.DelayAsync(pauseMs, CancellationToken.None).ConfigureAwait(false);
            bool repairs = Interlocked.Exchange(ref _isRepairDue, false);
            try
            {
                if (!_client!.IsDisposed && (repairs || watch.MsSinceReading >= pauseMs / 2))
                {
                    await LookAsync(watch, _client, repairs).ConfigureAwait(false);
                }
            }
            catch (Exception)
            {
                // The server or the manager is down, which the health report says.
                Interlocked.CompareExchange(ref _isRepairDue, repairs, false);
            }

            Log(watch, _client!);
        }
    }

    /// <summary>Returns null, and ends the job, if nothing is left to watch.</summary>
    private int? NextPauseMs(StandbyWatch watch)
    {
        lock (_lock)
        {
            long idleMs = database.Time.NowMs() - _usedAtMs;
            bool isBehind = _leftOut is not null || watch is { IsAsynchronous: true, Ended.IsUnconfirmed: true };
            _isRunning = !_client!.IsDisposed && (_isRepairDue || idleMs < (isBehind ? WatchMs : BusyPauseMs));
            return !_isRunning ? null : idleMs < BusyMs ? BusyPauseMs : IdlePauseMs;
        }
    }

    private async Task LookAsync(StandbyWatch watch, CcrClient client, bool repairs)
    {
        using Deadline deadline = new(Databases.DatabaseLimits.Patience, database.Time);
        using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
        if (repairs)
        {
            await ReportLossAsync(client, deadline.Token).ConfigureAwait(false);
        }

        // Transactions that wait for the locks of a branch may have the whole pool.
        DbConnection connection = await database.Decider.ConnectAsync().ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            await watch.RefreshAsync(connection, deadline.Token).ConfigureAwait(false);
            if (repairs)
            {
                await EndAgainAsync(watch, connection, deadline.Token).ConfigureAwait(false);
            }
        }

        // The manager has ended branches too. It scans by itself later if this program may not ask for that.
        Task scan = !repairs ? Task.CompletedTask
            : client.Questions.AskAsync<Accomplished, ScanDatabases>(at => new(at), deadline.Token);
        await scan.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Has the manager record the commits of this process that are known to be lost, once.</summary>
    public async Task ReportLossAsync(CcrClient client, CancellationToken cancel)
    {
        using SemaphoreLease turn = await _reporting.EnterAsync(cancel).ConfigureAwait(false);
        if (database.Standbys!.Ended.FindLoss() is { } loss)
        {
            await ReportAsync(client, loss.Text, cancel).ConfigureAwait(false);
            database.Standbys.Ended.Forget(loss);
        }
    }

    /// <summary>The manager leaves these branches alone, because their IDs are still leased to this process.</summary>
    private async Task EndAgainAsync(StandbyWatch watch, DbConnection connection, CancellationToken cancel)
    {
        bool hasEnded = false;
        foreach (PreparedBranch found in await database.Dialect.ScanAsync(connection, cancel).ConfigureAwait(false))
        {
            string name = found.Assisted is null ? found.NativeName : found.NativeName[..GuidLength];
            if (found is { IsHere: true, MayBeEnded: true } && watch.Ended.OutcomeOf(name) is { } commits)
            {
                EndResult end = await database.Dialect
                    .EndPreparedAsync(connection, found.NativeName, commits, default, cancel).ConfigureAwait(false);
                hasEnded |= end.End != BranchEnd.Unknown ? true : throw new IOException(end.Refusal.Text);
            }
        }

        await (hasEnded ? watch.AwaitAsync(connection, cancel) : Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>
    /// Damage belongs to a transaction, and the manager no longer knows those that are lost. So an empty transaction
    /// carries the report, which is then stored, shown and forgotten like any other.
    /// </summary>
    public async Task ReportAsync(CcrClient client, string text, CancellationToken cancel)
    {
        AtomicAction carrier = await client.BeginAsync(null, isAssisted: true, cancel).ConfigureAwait(false);
        await using (carrier.ConfigureAwait(false))
        {
            await (database.Registration?.EnsureAsync(client, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
            carrier.Add(new LostBranch(
                database.Name, carrier.NewBranch(), $"{text} {carrier.Id} itself only carries this report."));
            carrier.EnlistBranches();
            await carrier.RollbackAsync(cancel).ConfigureAwait(false);
        }

        if ((await client.AskOutcomeAsync(carrier.Id, cancel).ConfigureAwait(false)).Damages.Count == 0)
        {
            throw new IOException("The manager has not recorded the damage.");
        }
    }

    private void Log(StandbyWatch watch, CcrClient client)
    {
        (string? before, _leftOut) = (_leftOut, watch.WhyLeftOut);
        if (_leftOut != before)
        {
            client.Lines.Write(
                _leftOut is null ? LogLevel.Information : LogLevel.Warning,
                _leftOut ?? $"No standby of {database.Name} is left out any more.");
        }

        if (watch.TakeAdvice() is { } advice)
        {
            client.Log(advice);
        }
    }

    /// <summary>Stands for the lost branches. It runs no SQL, and ends with a heuristic hazard.</summary>
    private sealed record LostBranch(string Database, BranchId Branch, string Text) : IApplicationBranch
    {
        public string Note => "";

        public bool IsReadOnly => false;

        private Refusal Why => new(RefusalCode.Resource, Text);

        public ValueTask<bool> HasChangedAsync(CancellationToken cancellation) => new(true);

        public ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation) =>
            new(ApplicationVote.Refused(Why));

        public ValueTask<DoneEnd> CommitAsync(CancellationToken cancellation) => RollbackAsync(cancellation);

        public ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation) => new(DoneEnd.Hazard(Text));

        public ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation) => new(new AloneEnd(false, Why));

        public ValueTask AbandonAsync() => default;
    }
}
