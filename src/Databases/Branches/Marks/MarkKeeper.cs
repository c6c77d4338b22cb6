using System.Collections.Concurrent;
using System.Security.Cryptography;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// Keeps the <see cref="ProcessMark"/> of this process in each database where it prepares or decides. The mark is
/// checked between a PREPARE and the commit. So a snapshot finds either the prepared branch or the mark, however long
/// the process was idle or frozen. A missing mark never fails a commit.
/// </summary>
internal sealed class MarkKeeper(MarkTraits traits, TimeProvider time) : IAsyncDisposable
{
    /// <summary>After a stop, a mark stays live for a snapshot that began before the last commit.</summary>
    private const int LiveAfterStopSeconds = 5;

    private const int LiveMs = ProcessMark.LiveSeconds * 1_000;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<XaDatabase, DatabaseMark> _marks = [];
    private readonly ulong _process = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) >> 16;
    private readonly Lock _lock = new();
    private Task _flagging = Task.CompletedTask;
    private long _incompleteUntilMs = long.MinValue;
    private ulong _log;

    /// <inheritdoc cref="ProcessMark.Tag"/>
    public string Tag => Current.Tag;

    private ProcessMark Current => new(
        Volatile.Read(ref _log), _process,
        time.NowMs() < Volatile.Read(ref _incompleteUntilMs) ? traits | MarkTraits.Incomplete : traits);

    /// <summary>Completes at once while the database has a recent mark. It never throws.</summary>
    /// <param name="database">The database of a prepared branch, or the one that is about to decide.</param>
    /// <param name="manager">The transaction's manager. Null for a transaction without the log.</param>
    public async ValueTask EnsureAsync(XaDatabase database, ManagerIdentity? manager)
    {
        if (manager is { Log: var log })
        {
            Volatile.Write(ref _log, AssistedName.HashOf(log));
        }

        if (!await _marks.GetOrAdd(database, static (one, clock) => new(one, clock), time).EnsureAsync(Current)
            .ConfigureAwait(false))
        {
            await FlagIncompleteAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Shortens the life of the marks, so that a stopped application soon prevents no snapshot.</summary>
    public async ValueTask DisposeAsync()
    {
        Task ageing = Task.WhenAll(
            _marks.Values.Select(one => one.AgeAsync(ProcessMark.LiveSeconds - LiveAfterStopSeconds)));
        await ageing.WaitAsync(StopTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns when the marks in the other databases say that they do not show all databases.</summary>
    private Task FlagIncompleteAsync()
    {
        lock (_lock)
        {
            bool isNew = time.NowMs() >= _incompleteUntilMs;
            Volatile.Write(ref _incompleteUntilMs, time.NowMs() + LiveMs);
            return _flagging = !isNew ? _flagging : Task.WhenAll(
                _marks.Values.Where(one => one.IsInUse).Select(one => one.EnsureAsync(Current).AsTask()));
        }
    }
}
