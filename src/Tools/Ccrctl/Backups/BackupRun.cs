using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>ccrctl backup: dumps or a restore point of all databases, from one snapshot (ADR 0039).</summary>
internal sealed class BackupRun(StoreRequest request, BackupOptions options)
{
    /// <summary>So often at least, the dumps begin again after a table was rewritten.</summary>
    private const int AttemptsMin = 3;

    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(30), RetryPause = TimeSpan.FromSeconds(0.5);

    private readonly TextWriter _progress = TextWriter.Synchronized(request.Terminal.Error);

    /// <param name="directory">Gets the backup.</param>
    /// <param name="with">Databases that no slot may list at this time, such as tenants.</param>
    /// <param name="without">Databases that are left out.</param>
    /// <param name="cancel">Ends the backup, and deletes its files.</param>
    public async Task RunAsync(string directory, string[] with, string[] without, CancellationToken cancel)
    {
        await using ReadOnlyDatabase store = await request.ConnectAsync(cancel);
        if (await StoreReader.RowsAsync(store, cancel) is [])
        {
            throw new CommandFailedException(
                ExitCodes.Refused, "The store has no slots, so it lists no databases. Start the application once.");
        }

        await using StoreOrphans databases =
            new(request, store) { SkipsRemoved = true, Further = with, Releases = true };
        await databases.ConnectAsync(null, cancel);
        BackupMembers members = await BackupMembers.OfAsync(store, databases, without, cancel);
        foreach (BackupMember member in options.HasRestorePoint ? members.Copied.DistinctBy(one => one.Server) : [])
        {
            await member.Database.AskAsync(connection => CheckServerAsync(member, connection, cancel), cancel);
            await member.Database.ReleaseAsync();
        }

        await (options.HasRestorePoint ? Task.CompletedTask : PgDump.RequireAsync(cancel));
        using BackupFolder folder = new(directory);
        try
        {
            BackupManifest manifest = await CopyAsync(
                members, options with { DumpsAtOnce = await ConnectionBudget.DumpsAtOnceAsync(members.All, cancel) },
                folder, cancel);
            folder.Complete(manifest);
            Print(directory, manifest);
        }
        catch (Exception e) when (e is CcrRefusedException or DbException or TableRewrittenException)
        {
            // A refusal can end with a GRANT, which gets no period.
            string why = e is DbException ? $"{Printable.Clause(e.Message)}." : e.Message;
            throw new CommandFailedException(ExitCodes.Refused, $"No backup was made. {why}");
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            throw new CommandFailedException(ExitCodes.Refused, "No backup was made, because it was interrupted.");
        }
    }

    private async Task<bool> CheckServerAsync(BackupMember member, DbConnection connection, CancellationToken cancel)
    {
        Task<ServerLife?> life = member.Database.Kind.Dialect.LifeAsync(connection, cancel);
        if (await WalFunctions.UnlessRejectedAsync(connection, life, cancel) is null)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"The server of {member.Name} rejects the WAL functions. Run the command without --restore-point.");
        }

        if (await BackupSql.MissingGrantAsync(connection, ["pg_create_restore_point(text)", "pg_switch_wal()"], cancel)
            is { } grant)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"The user lacks a privilege in {member.Name}. An administrator can run: {grant}");
        }

        if (await Sql.ScalarAsync(connection, "SHOW archive_mode", cancel) is "off")
        {
            Say($"The server of {member.Name} has archive_mode=off. A restore point is useless without its WAL.");
        }

        return true;
    }

    private async Task<BackupManifest> CopyAsync(
        BackupMembers members, BackupOptions how, BackupFolder folder, CancellationToken cancel)
    {
        BackupDumps dumps = new(folder, how.DumpsAtOnce, _progress);
        for ((int attempt, long began) = (1, Stopwatch.GetTimestamp()); ; attempt++)
        {
            await using BackupSnapshot snapshot = await TakeSnapshotAsync(members, how, cancel);
            try
            {
                BackedUpDatabase[] copied = how.HasRestorePoint
                    ? await FinishRestorePointsAsync(snapshot, how, cancel)
                    : await dumps.RunAsync(snapshot.Parts, hurries: attempt > 1, cancel);
                SayLimits(snapshot);
                return new(
                    BackupManifest.CurrentFormat, snapshot.Time, snapshot.RestorePoint, members.Store.Name,
                    [.. copied.OrderBy(one => one.Name, StringComparer.Ordinal)], [.. members.LeftOut]);
            }
            catch (TableRewrittenException e)
                when (attempt < AttemptsMin || Stopwatch.GetElapsedTime(began) < RetryTimeout)
            {
                Say($"{e.Message} Trying again.");
            }
        }
    }

    private void SayLimits(BackupSnapshot snapshot)
    {
        foreach (string branch in snapshot.Unfinished)
        {
            Say($"{snapshot.Parts[0].Member.Name} has the prepared branch {Printable.Of(branch)}, whose outcome is "
                + "not known yet. The backup may lack its transaction.");
        }

        foreach (SnapshotPart part in snapshot.Parts.Where(one => snapshot.RestorePoint is null && one.Id is null))
        {
            Say($"The role cannot write the backup's ID to {part.Member.Name}, so after-restore cannot verify that "
                + "dump.");
        }
    }

    private async Task<BackupSnapshot> TakeSnapshotAsync(
        BackupMembers members, BackupOptions how, CancellationToken cancel)
    {
        SnapshotBarrier barrier = new(new SnapshotSetup(
            new DatabaseKinds(), TimeProvider.System, () => members.All.Select(one => one.Definition),
            (wanted, stop) => members.All.First(one => one.Definition == wanted).Database.OpenAnotherAsync(stop)));
        barrier.Paused = pause => Say($"Commits were paused for {(long)pause.TotalMilliseconds} ms.");
        Say($"Taking a snapshot of {string.Join(", ", members.Copied.Select(one => one.Name))}.");
        try
        {
            // The pause varies, so that two backups do not replace each other's ID again and again.
            for ((long began, string said) = (Stopwatch.GetTimestamp(), ""); ;
                await Task.Delay(RetryPause * (0.5 + Random.Shared.NextDouble()), cancel))
            {
                try
                {
                    return await BackupSnapshot.TakeAsync(barrier, members.Copied, how, cancel);
                }
                catch (CcrRefusedException e) when (e.IsTransient && Stopwatch.GetElapsedTime(began) < RetryTimeout)
                {
                    if (said != e.Message)
                    {
                        Say($"{said = e.Message} Trying again.");
                    }
                }
            }
        }
        finally
        {
            await barrier.CloseAsync();
        }
    }

    private async Task<BackedUpDatabase[]> FinishRestorePointsAsync(
        BackupSnapshot snapshot, BackupOptions how, CancellationToken cancel)
    {
        ConcurrentBag<BackedUpDatabase> finished = [];
        await Parallel.ForEachAsync(snapshot.Parts, how.AtOnce(cancel), async (part, stop) =>
        {
            SnapshotPart first = snapshot.FirstOnServerOf(part);
            string file = await part.AskAsync($"SELECT pg_catalog.pg_walfile_name('{first.WalPosition}')", stop);
            if (first == part)
            {
                // The switch flushes the restore point, and lets the server archive it at once.
                await part.AskAsync("SELECT pg_catalog.pg_switch_wal()::text", stop);
                Say($"{part.Member.Name}: the restore point is in the WAL file {file}.");
            }

            finished.Add(await part.DescribeAsync(stop) with
            {
                Timeline = BackupSql.TimelineOf(file),
                WalPosition = first.WalPosition,
            });
        });
        return [.. finished];
    }

    private void Print(string directory, BackupManifest manifest)
    {
        if (request.WantsJson)
        {
            request.Terminal.Data(manifest.ToJson());
            return;
        }

        request.Terminal.Line(manifest.RestorePoint is { } point
            ? $"The restore point is {point}. Its manifest is in {directory}."
            : $"The backup in {directory} is complete.");
    }

    private void Say(string progress) => _progress.WriteLine(progress);
}
