using System.Data.Common;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// The <see cref="ProcessMark"/> of this process in one database. Commits renew it in the background, so an idle
/// process sends no statement, and a busy one does not wait.
/// </summary>
internal sealed class DatabaseMark(XaDatabase database, TimeProvider time)
{
    private const int RenewAfterMs = 20_000;

    /// <summary>The rest of the mark's life is the time that a snapshot has to read it.</summary>
    private const int TrustedMs = 45_000;

    /// <summary>The table may be locked, and the commits that wait may have all sessions of a pooler.</summary>
    private const int WaitMaxMs = 4_000, PoolerWaitMaxMs = 2_000;

    private const int RetryMs = 5_000;

    /// <summary>Tenants are many, and usually have no table. Each attempt costs a connection.</summary>
    private const int TenantRetryMs = 600_000;

    private readonly Lock _lock = new();
    private volatile Written? _written;
    private Task _writing = Task.CompletedTask;
    private long _waitUntilMs, _retryAtMs = long.MinValue, _failsUntilMs = long.MinValue;
    private bool _hasTable;

    /// <summary>True if a commit may rely on the mark that is written, or on the one that is being written.</summary>
    public bool IsInUse => !Volatile.Read(ref _writing).IsCompleted || (_written is { } last && Has(last.Mark));

    /// <summary>Returns false if the database may lack the mark.</summary>
    public ValueTask<bool> EnsureAsync(ProcessMark mark) =>
        Has(mark, RenewAfterMs) ? new(true) : new(RenewAsync(mark));

    /// <summary>Writes a live mark again, as if it had been written some seconds ago.</summary>
    public Task AgeAsync(int seconds)
    {
        lock (_lock)
        {
            Task earlier = _writing;
            return !IsInUse ? earlier : _writing = DetachedTask.Run(async () =>
            {
                await earlier.ConfigureAwait(false);
                await (_written is { } last ? WriteAsync(last.Mark, seconds) : Task.CompletedTask)
                    .ConfigureAwait(false);
            });
        }
    }

    private bool Has(ProcessMark mark, int ageMaxMs = TrustedMs) =>
        _written is { } last && last.Mark == mark && time.NowMs() - last.AtMs < ageMaxMs;

    private async Task<bool> RenewAsync(ProcessMark mark)
    {
        // The first round may only wait for the write of a mark with other traits.
        for (int round = 0; round < 2; round++)
        {
            (Task writing, long leftMs) = BeginWrite(mark);
            if (Has(mark) || leftMs <= 0)
            {
                break;
            }

            await writing.WaitAsync(TimeSpan.FromMilliseconds(leftMs), time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return Has(mark);
    }

    /// <summary>Returns the latest write, and how much longer a commit may wait for it.</summary>
    private (Task Writing, long LeftMs) BeginWrite(ProcessMark mark)
    {
        lock (_lock)
        {
            long now = time.NowMs();
            if (_writing.IsCompleted && !Has(mark, RenewAfterMs) && now >= _retryAtMs)
            {
                // While writes keep failing, no commit waits for the next attempt.
                _waitUntilMs = now < _failsUntilMs ? now : now + (database.Sessions.Pins ? PoolerWaitMaxMs : WaitMaxMs);
                _writing = DetachedTask.Run(() => WriteAsync(mark, ageSeconds: 0));
            }

            return (_writing, _waitUntilMs - now);
        }
    }

    private async Task WriteAsync(ProcessMark mark, int ageSeconds)
    {
        long beganMs = time.NowMs();
        try
        {
            using DriverSpans.Scope untraced = DriverSpans.BeginNoTrace();
            IDecisionStore store = database.Decider.Store;
            DbConnection connection = await database.Decider.ConnectAsync().ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                _hasTable = _hasTable || await store
                    .ProvideForMarksAsync(connection, mayCreate: database.Decider.MayCreateTable).ConfigureAwait(false);
                if (!_hasTable)
                {
                    _retryAtMs = time.NowMs() + (database.IsTenant ? TenantRetryMs : RenewAfterMs);
                    return;
                }

                await store.WriteMarkAsync(connection, mark.Key, ageSeconds).ConfigureAwait(false);
                (_written, _failsUntilMs) = (new(mark, beganMs - (ageSeconds * 1_000L)), long.MinValue);
            }
        }
        catch (Exception)
        {
            // The marks in the other databases report the gap. The table may have been dropped.
            (_hasTable, _retryAtMs, _failsUntilMs) = (false, time.NowMs() + RetryMs, time.NowMs() + RenewAfterMs);
        }
    }

    private sealed record Written(ProcessMark Mark, long AtMs);
}
