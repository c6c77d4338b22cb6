using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>The snapshot of a backup in one database, and the session that keeps it.</summary>
internal sealed class SnapshotPart(BackupMember member)
{
    private SerialSession? _session;

    public BackupMember Member => member;

    /// <summary>The ID of the exported snapshot.</summary>
    public string Exported { get; set; } = "";

    /// <summary>The end of the restore point, if this part has created one.</summary>
    public string WalPosition { get; set; } = "";

    /// <summary>The <see cref="BackupId"/> in the snapshot. Null if the role could not write one.</summary>
    public string? Id { get; set; }

    /// <summary>Exports the snapshot, and switches the server's timeouts off. The last of them came with 17.</summary>
    public static string Export(string furtherColumns = "") => $"""
        SELECT pg_catalog.pg_export_snapshot(){furtherColumns} WHERE (SELECT count(set_config(name, '0', true))
            FROM unnest(ARRAY['idle_in_transaction_session_timeout', 'statement_timeout', 'transaction_timeout']) name
            WHERE current_setting(name, true) IS NOT NULL) > 0
        """;

    public void Adopt(SerialSession session) => _session = session;

    public Task<T> AskAsync<T>(Func<DbConnection, Task<T>> ask, CancellationToken cancel) =>
        _session!.RunAsync(ask, cancel);

    public async Task<string> AskAsync(string query, CancellationToken cancel) =>
        $"{await AskAsync(connection => Sql.ScalarAsync(connection, query, default), cancel)}";

    /// <summary>
    /// Describes the database at the snapshot. The barrier's session always sees the latest commits, so a new one
    /// imports the snapshot, and takes its place. That one holds no lock afterwards.
    /// </summary>
    public async Task<BackedUpDatabase> DescribeAsync(CancellationToken cancel)
    {
        SerialSession exporter = _session!;
        _session = new(await member.Database.OpenAnotherAsync(cancel));
        try
        {
            await AskAsync(
                $"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT '{Exported}'", cancel);
            Exported = await AskAsync($"{Export()}; SAVEPOINT unlocked", cancel);
        }
        finally
        {
            await exporter.CloseAsync();
        }

        BackedUpDatabase described = await AskAsync(one => BackupSql.DescribeAsync(one, member.Name, default), cancel);
        await AskAsync("ROLLBACK TO SAVEPOINT unlocked", cancel);
        return described with { Id = Id };
    }

    public Task CloseAsync() => Interlocked.Exchange(ref _session, null)?.CloseAsync() ?? Task.CompletedTask;
}
