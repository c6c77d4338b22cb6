using System.Collections.Concurrent;
using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>One attempt to take the snapshot of a backup. It has one session in each database.</summary>
internal sealed class BackupSnapshot : IAsyncDisposable
{
    /// <summary>The more transactions have changed the outbox, the less likely its lock is to succeed.</summary>
    private const string OutboxUse = $"""
        SELECT count(*) + (EXISTS (SELECT FROM ccr.outbox_servers))::int FROM pg_catalog.pg_locks
        WHERE relation = '{BackupSql.Outbox}'::regclass AND mode = 'RowExclusiveLock'
            AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
        """;

    private readonly string _id = BackupId.New();
    private readonly BackupOptions _options;

    /// <summary>The databases that got the ID, each with the expression that reads it.</summary>
    private readonly ConcurrentDictionary<BackupMember, string> _written = [];
    private SnapshotPart[] _parts;

    /// <summary>Recovery stops at the first restore point of a name, so each attempt has its own.</summary>
    private BackupSnapshot(BackupMember[] members, BackupOptions options)
    {
        (_parts, _options) = (Array.ConvertAll(members, one => new SnapshotPart(one)), options);
        RestorePoint = options.HasRestorePoint
            ? FormattableString.Invariant($"ccr-{Time:yyyyMMdd-HHmmss}-{Guid.NewGuid().ToString("N")[..12]}")
            : null;
    }

    public DateTimeOffset Time { get; } = DateTimeOffset.UtcNow;

    public string? RestorePoint { get; }

    public IReadOnlyList<SnapshotPart> Parts => _parts;

    /// <summary>The prepared branches that a backup of one database has not waited for.</summary>
    public HashSet<string> Unfinished { get; } = [];

    /// <summary>After a success it has taken the barrier's sessions, and the barrier can only be closed.</summary>
    /// <exception cref="CcrRefusedException">This attempt has failed.</exception>
    public static async Task<BackupSnapshot> TakeAsync(
        SnapshotBarrier barrier, BackupMember[] members, BackupOptions options, CancellationToken cancel)
    {
        BackupSnapshot snapshot = new(members, options);
        try
        {
            await snapshot.PrepareAsync(cancel);
            await snapshot.PauseAsync(barrier, cancel);
            return snapshot;
        }
        catch
        {
            await barrier.EndSnapshotsAsync(cancel);
            throw;
        }
        finally
        {
            await snapshot.RemoveIdsAsync();
        }
    }

    /// <summary>The part that has created the restore point on this one's server.</summary>
    public SnapshotPart FirstOnServerOf(SnapshotPart part) =>
        _parts.First(one => one.Member.Server == part.Member.Server);

    public async ValueTask DisposeAsync() => await Task.WhenAll(_parts.Select(part => part.CloseAsync()));

    private static async Task<long> OutboxUseAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            return (long)(await Sql.ScalarAsync(connection, OutboxUse, cancel))!;
        }
        catch (DbException e) when (e.SqlState is ['4', '2', ..])
        {
            return 0; // the pause names a missing privilege
        }
    }

    /// <summary>Writes the IDs, and puts the database with the busiest outbox first.</summary>
    private async Task PrepareAsync(CancellationToken cancel)
    {
        ConcurrentDictionary<SnapshotPart, long> use = [];
        await Parallel.ForEachAsync(_parts, _options.AtOnce(cancel), async (part, stop) => use[part] =
            await part.Member.VisitAsync(
                async connection =>
                {
                    if (RestorePoint is null && await BackupId.TryWriteAsync(connection, _id, stop) is { } read)
                    {
                        _written[part.Member] = read;
                    }

                    return part.Member.Tables.Contains(BackupSql.Outbox) ? await OutboxUseAsync(connection, stop) : -1;
                },
                stop));
        _parts = [.. _parts.OrderByDescending(one => use[one])];
    }

    /// <summary>
    /// A message that the first snapshot lacks was sent before it, so the later snapshots have its effect. No other
    /// outbox may lose a message meanwhile, so those are locked.
    /// </summary>
    private async Task PauseAsync(SnapshotBarrier barrier, CancellationToken cancel)
    {
        PausedDatabase[] paused = [];
        DatabaseDefinition[] databases = [.. _parts.Select(one => one.Member.Definition)];
        SnapshotRequest request = new(databases, async (all, late) =>
        {
            paused = all;
            await TakeAsync(_parts[0], all[0], late);
            await Task.WhenAll(_parts.Zip(all).Skip(1).Select(one => TakeAsync(one.First, one.Second, late)));
        })
        {
            NeedsQuiet = _options.NeedsQuiet,
            LockedOutboxes = databases[1..],
            Unfinished = databases.Length == 1 ? Unfinished : null,
        };
        await barrier.RunAsync([request], cancel);
        cancel.ThrowIfCancellationRequested();
        await request.Outcome;
        if (Array.Find(databases, barrier.Lacks) is { } lost)
        {
            throw SnapshotRequest.NotNow($"The session in {lost.Name} has ended.");
        }

        _parts.Zip(paused).ToList().ForEach(one => one.First.Adopt(one.Second.DetachQueries()));
    }

    private async Task TakeAsync(SnapshotPart part, PausedDatabase database, CancellationToken cancel)
    {
        string? id = _written.GetValueOrDefault(part.Member);
        string point = RestorePoint is not null && FirstOnServerOf(part) == part
            ? $"pg_catalog.pg_create_restore_point('{RestorePoint}')::text"
            : "''";
        (part.Exported, part.WalPosition, string seen) = (await database.AskAsync(
            connection => Sql.RowsAsync(
                connection, SnapshotPart.Export($", {point}, {id ?? "''"}"),
                row => (row.Text(0), row.Text(1), row.Text(2)), default),
            cancel))[0];
        part.Id = id is null ? null
            : seen == _id ? _id
            : throw SnapshotRequest.NotNow($"Another backup of {part.Member.Name} has just begun.");
    }

    /// <summary>An ID that stays only does harm if a dump without an ID of its own is mixed with this backup.</summary>
    private async Task RemoveIdsAsync()
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(10));
        await Parallel.ForEachAsync(_written.Keys, _options.AtOnce(late.Token), async (member, stop) =>
            await ((Task)member.VisitAsync(connection => BackupId.TryRemoveAsync(connection, _id, stop), stop))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

/// <summary>How a backup is made.</summary>
/// <param name="HasRestorePoint">It creates a restore point instead of dumps.</param>
/// <param name="NeedsQuiet">See <see cref="SnapshotRequest.NeedsQuiet"/>.</param>
internal sealed record BackupOptions(bool HasRestorePoint, bool NeedsQuiet)
{
    /// <summary>See <see cref="ConnectionBudget"/>.</summary>
    public int DumpsAtOnce { get; init; } = 1;

    public ParallelOptions AtOnce(CancellationToken cancel) =>
        new() { MaxDegreeOfParallelism = DumpsAtOnce, CancellationToken = cancel };
}
