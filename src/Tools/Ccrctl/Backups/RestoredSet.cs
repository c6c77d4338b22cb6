using System.Data.Common;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Messages;
using Ccr.Ccrctl.Store;
using Ccr.Client.Settings;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>
/// ccrctl after-restore (ADR 0039). At a backup's snapshot no transaction with a prepared branch had a decision. So the
/// branches can be rolled back, and the logs are not needed. Nothing changes until all databases are proven to be at
/// that snapshot.
/// </summary>
internal sealed class RestoredSet(StoreRequest request, BackupManifest manifest) : IAsyncDisposable
{
    private readonly List<(BackedUpDatabase Listed, ReadOnlyDatabase Database)> _databases = [];

    public async Task<int> RunAsync(bool isProduction, CancellationToken cancel)
    {
        foreach (BackedUpDatabase listed in manifest.Databases.OrderBy(one => one.Name != manifest.Store))
        {
            _databases.Add((listed, await ConnectAsync(listed.Name, cancel)));
            await _databases[^1].Database.AskAsync(connection => ProveAsync(listed, connection, cancel), cancel);
        }

        List<(ReadOnlyDatabase Store, List<SlotRow> Slots)> stores = await StoresAsync(cancel);
        SlotRow[] slots = [.. stores.SelectMany(one => one.Slots).Where(one => one.IsUsable)];
        (int rolledBack, long messages, List<string> left) = (0, 0, []);
        foreach ((BackedUpDatabase listed, ReadOnlyDatabase database) in _databases)
        {
            rolledBack += await RollBackAsync(database, slots, cancel);
            messages += await SettleOutboxAsync(database, isProduction, cancel);
            left.AddRange((await database.ScanAsync(cancel)).Select(one => $"{listed.Name}: {one.NativeName}"));
        }

        // Until this step, the command can be run again.
        foreach ((ReadOnlyDatabase store, _) in stores)
        {
            await store.WriteAsync(
                connection => Sql.ExecuteAsync(connection, "DELETE FROM ccr.log; DELETE FROM ccr.slots", cancel),
                cancel);
        }

        foreach ((BackedUpDatabase listed, ReadOnlyDatabase database) in _databases)
        {
            await database.WriteAsync(connection => DeleteDecisionsAsync(connection, slots, cancel), cancel);
            _ = listed.Id is { } id
                && await database.AskAsync(connection => BackupId.TryRemoveAsync(connection, id, cancel), cancel);
        }

        Print(isProduction, rolledBack, messages, left);
        return left.Count == 0 ? ExitCodes.Done : ExitCodes.Refused;
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, ReadOnlyDatabase database) in _databases)
        {
            await database.DisposeAsync();
        }
    }

    private static CommandFailedException NothingChanged(string why) =>
        new(ExitCodes.Refused, $"Nothing was changed. {why}");

    private static async Task<int> RollBackAsync(ReadOnlyDatabase database, SlotRow[] slots, CancellationToken cancel)
    {
        PreparedBranch[] own = [.. (await database.ScanAsync(cancel))
            .Where(branch => slots.Any(slot => StoreBranches.EpochOf(branch, slot.Log) is not null))];
        foreach (PreparedBranch branch in own)
        {
            EndResult result = await database.AskAsync(
                connection => database.Kind.Dialect.RollbackPreparedAsync(connection, branch.NativeName, cancel),
                cancel);
            if (result.End != BranchEnd.Done)
            {
                throw new CommandFailedException(
                    ExitCodes.Refused, $"{branch.NativeName} was not rolled back. {result.Refusal.Text}");
            }
        }

        return own.Length;
    }

    /// <summary>The transactions of these messages have finished, so the messages need no further proof.</summary>
    private static async Task<long> SettleOutboxAsync(
        ReadOnlyDatabase database, bool isProduction, CancellationToken cancel)
    {
        if (await StoredOutbox.ApplicationsAsync(database, cancel) is null)
        {
            return 0;
        }

        List<StoredOutbox> outboxes = await StoredOutbox.ReadAllAsync(database, null, cancel);
        string[] tables =
            outboxes.Exists(one => one.HasJobs) ? [BackupSql.Outbox, BackupSql.Jobs] : [BackupSql.Outbox];
        int count = 0;
        foreach (string table in tables)
        {
            string change = isProduction ? $"UPDATE {table} SET action = ''" : $"DELETE FROM {table}";
            count += await database.WriteAsync(connection => Sql.ExecuteAsync(connection, change, cancel), cancel);
        }

        foreach (StoredOutbox outbox in isProduction ? outboxes : [])
        {
            await outbox.ResendAsync(new MessageChoice([], Dead: false, Held: true, Unconfirmed: false), cancel);
        }

        return count;
    }

    /// <summary>Only the owner of a log deletes its decisions, and these logs are gone.</summary>
    private static async Task<bool> DeleteDecisionsAsync(
        DbConnection connection, SlotRow[] slots, CancellationToken cancel)
    {
        foreach (SlotRow slot in await BackupSql.ExistingAsync(connection, BackupSql.Decisions) is [] ? [] : slots)
        {
            (Guid first, Guid last) = AssistedName.RangeOf(slot.Log);
            await Sql.ExecuteAsync(
                connection, $"DELETE FROM {BackupSql.Decisions} WHERE action BETWEEN '{first}' AND '{last}'", cancel);
        }

        return true;
    }

    /// <summary>
    /// A database can have the logs of another application, such as a service. The snapshot has paused those too. The
    /// backup's own store is last, because its empty tables mean that the command is done.
    /// </summary>
    private async Task<List<(ReadOnlyDatabase Store, List<SlotRow> Slots)>> StoresAsync(CancellationToken cancel)
    {
        List<(ReadOnlyDatabase, List<SlotRow>)> stores = [];
        foreach ((BackedUpDatabase listed, ReadOnlyDatabase database) in _databases)
        {
            if (listed.Name == manifest.Store
                || await database.AskAsync(one => BackupSql.ExistingAsync(one, BackupSql.Slots), cancel) is [_])
            {
                stores.Insert(0, (database, await StoreReader.RowsAsync(database, cancel)));
            }
        }

        return stores;
    }

    private Task<ReadOnlyDatabase> ConnectAsync(string name, CancellationToken cancel) =>
        name == manifest.Store ? request.ConnectAsync(cancel)
        : request.Terminal.Variable(StoreOrphans.VariableOf(name)) is [_, ..] text
            ? ReadOnlyDatabase.ConnectAsync($"The database {name}", text, ConnectionUrl.PostgreSql, cancel)
            : throw NothingChanged(
                $"Put the connection string of the restored {name} in {StoreOrphans.VariableOf(name)}.");

    private async Task<bool> ProveAsync(BackedUpDatabase listed, DbConnection connection, CancellationToken cancel)
    {
        BackedUpDatabase now = await BackupSql.DescribeAsync(connection, listed.Name, cancel);
        bool isSameDatabase = now.Server == listed.Server && now.Objects == listed.Objects;
        if (manifest.RestorePoint is not { } point)
        {
            if (isSameDatabase)
            {
                throw NothingChanged($"{listed.Name} is the database that was dumped, and not a restore of that dump.");
            }
        }
        else if (await BackupSql.MissingGrantAsync(connection, ["pg_read_file(text, bigint, bigint, boolean)"], cancel)
            is not null)
        {
            throw NothingChanged($"Connect to {listed.Name} as a superuser, who can read the timeline's history.");
        }
        else if (!isSameDatabase || !await BackupSql.HasStoppedAtAsync(connection, listed, point, cancel))
        {
            throw NothingChanged($"{listed.Name} was not recovered to the restore point. Restore its server with "
                + $"recovery_target_name = '{point}', and promote it.");
        }

        if (now.Contents != listed.Contents)
        {
            throw NothingChanged(listed.Name == manifest.Store && now.Contents.Split(", ").Contains("log 0")
                && await Sql.ScalarAsync(connection, $"SELECT 1 FROM {BackupSql.Slots} LIMIT 1", cancel) is null
                ? "The store has no logs, so this command has already run there."
                : $"The tables in {listed.Name} differ from those of this backup. Check its connection string, and "
                + "that its dump is from this directory. If the application has run since the restore, restore all "
                + "databases again.");
        }

        return listed.Id is null || await BackupId.IsInAsync(connection, listed.Id, cancel) ? true
            : throw NothingChanged($"{listed.Name} lacks the ID of this backup, so it was restored from another dump. "
                + "Take all dumps from one directory.");
    }

    private void Print(bool isProduction, int rolledBack, long messages, List<string> left)
    {
        string[] unproven =
            [.. manifest.Databases.Where(one => one is { File: not null, Id: null }).Select(one => one.Name)];
        string[] proven = [.. manifest.Databases.Select(one => one.Name).Except(unproven)];
        if (request.WantsJson)
        {
            request.Terminal.Json(new JsonObject
            {
                ["rolledBack"] = rolledBack,
                [isProduction ? "messagesKept" : "messagesDeleted"] = messages,
                ["verified"] = JsonForms.Array(proven, one => one),
                ["notVerified"] = JsonForms.Array(unproven, one => one),
                ["stillPrepared"] = JsonForms.Array(left, one => one),
            });
            return;
        }

        request.Terminal.Line($"Prepared branches rolled back: {rolledBack}.");
        request.Terminal.Line($"Messages {(isProduction ? "kept for sending" : "deleted")}: {messages}.");
        Array.ForEach(proven, one => request.Terminal.Line($"Verified: {one} is from this backup."));
        Array.ForEach(unproven, one => request.Terminal.Line(
            $"Not verified: {one} has no ID of this backup. Make sure that its dump is from this directory."));
        left.ForEach(one => request.Terminal.Line($"Still prepared, by a coordinator outside this backup: {one}"));
        request.Terminal.Line(left.Count == 0 ? "The application can start." : "Finish those branches with SQL.");
    }
}
