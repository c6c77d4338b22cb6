using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>One attempt to take the snapshot of a backup. It has a transaction in each database.</summary>
internal sealed class BackupSnapshot : IAsyncDisposable
{
    private const string Begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

    /// <summary>The transaction is idle for as long as the dumps take. The second setting came with 17.</summary>
    private const string Export = "SELECT pg_catalog.pg_export_snapshot() "
        + "WHERE (SELECT count(set_config(name, '0', true)) "
        + "FROM unnest(ARRAY['idle_in_transaction_session_timeout', 'transaction_timeout']) name "
        + "WHERE current_setting(name, true) IS NOT NULL) > 0";

    private readonly List<Part> _parts = [];

    /// <param name="hasRestorePoint">Recovery stops at the first point of a name, so each attempt has its own.</param>
    private BackupSnapshot(bool hasRestorePoint) => RestorePoint = hasRestorePoint
        ? FormattableString.Invariant($"ccr-{Time:yyyyMMdd-HHmmss}-{Guid.NewGuid().ToString("N")[..12]}")
        : null;

    public DateTimeOffset Time { get; } = DateTimeOffset.UtcNow;

    public string? RestorePoint { get; }

    public IReadOnlyList<Part> Parts => _parts;

    /// <exception cref="CcrRefusedException">This attempt has failed.</exception>
    public static async Task<BackupSnapshot> TakeAsync(
        SnapshotBarrier barrier, BackupMember[] members, bool hasRestorePoint, CancellationToken cancel)
    {
        BackupSnapshot snapshot = new(hasRestorePoint);
        try
        {
            foreach (BackupMember member in members)
            {
                snapshot._parts.Add(new Part(member, await member.Database.OpenAnotherAsync(cancel)));
                await snapshot._parts[^1].AskAsync(Begin, cancel);
            }

            SnapshotRequest request = new(
                [.. members.Select(one => one.Definition)],
                () => Task.WhenAll(snapshot._parts.Select(part => snapshot.TakeAsync(part, cancel))));
            await barrier.RunAsync([request], cancel);
            cancel.ThrowIfCancellationRequested();
            await request.Outcome;
            return snapshot;
        }
        catch
        {
            await snapshot.DisposeAsync();
            throw;
        }
    }

    /// <summary>The part that has created the restore point on this one's server.</summary>
    public Part FirstOnServerOf(Part part) => _parts.First(one => one.Member.Server == part.Member.Server);

    public async ValueTask DisposeAsync() => await Task.WhenAll(_parts.Select(part => part.Session.CloseAsync()));

    private async Task TakeAsync(Part part, CancellationToken cancel) => part.Mark = await part.AskAsync(
        RestorePoint is null ? Export
        : FirstOnServerOf(part) == part ? $"SELECT pg_catalog.pg_create_restore_point('{RestorePoint}')::text"
        : "SELECT ''",
        cancel);

    /// <summary>The snapshot in one database.</summary>
    internal sealed class Part(BackupMember member, DbConnection connection)
    {
        public BackupMember Member => member;

        public DbConnection Connection => connection;

        public SerialSession Session { get; } = new(connection);

        /// <summary>The ID of the exported snapshot, or the WAL position of the restore point.</summary>
        public string Mark { get; set; } = "";

        public async Task<string> AskAsync(string query, CancellationToken cancel) =>
            $"{await Session.RunAsync(one => Sql.ScalarAsync(one, query, default), cancel)}";
    }
}
