using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Ccr.Ccrctl.Store;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Ccrctl.Backups;

/// <summary>ccrctl backup: dumps or a restore point of all databases, from one snapshot (ADR 0039).</summary>
internal sealed class BackupRun(StoreRequest request, bool hasRestorePoint)
{
    private const int DumpsAtOnce = 8;

    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(30), RetryPause = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan ProgressEvery = TimeSpan.FromSeconds(5);

    private readonly Lock _printing = new();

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

        await using StoreOrphans databases = new(request, store) { SkipsRemoved = true, Further = with };
        await databases.ConnectAsync(null, cancel);
        BackupMembers members = await BackupMembers.OfAsync(store, databases, without, cancel);
        if (members.Current.FirstOrDefault(slot => OnePhaseNames.Of(slot) is null) is { } older)
        {
            Say($"{older.Node} is of an older release, and does not list SQLite or SQL Server databases. If it has "
                + "one, stop it for the backup.");
        }

        foreach (BackupMember member in hasRestorePoint ? members.Copied.DistinctBy(one => one.Server) : [])
        {
            await member.Database.AskAsync(connection => CheckServerAsync(member, connection, cancel), cancel);
        }

        await (hasRestorePoint ? Task.CompletedTask : PgDump.RequireAsync(cancel));
        using BackupFolder folder = new(directory);
        try
        {
            await using BackupSnapshot snapshot = await TakeSnapshotAsync(members, cancel);
            ConcurrentBag<BackedUpDatabase> copied = [];
            await Parallel.ForEachAsync(
                snapshot.Parts,
                new ParallelOptions { MaxDegreeOfParallelism = DumpsAtOnce, CancellationToken = cancel },
                async (part, stop) => copied.Add(hasRestorePoint
                    ? await FinishRestorePointAsync(snapshot, part, stop)
                    : await DumpAsync(folder, part, stop)));
            BackupManifest manifest = new(
                BackupManifest.CurrentFormat, snapshot.Time, snapshot.RestorePoint, members.Store.Name,
                [.. copied.OrderBy(one => one.Name, StringComparer.Ordinal)],
                [.. members.LeftOut]);
            folder.Complete(manifest);
            Print(directory, manifest);
        }
        catch (Exception e) when (e is CcrRefusedException or DbException)
        {
            throw new CommandFailedException(ExitCodes.Refused, $"No backup was made. {Printable.Clause(e.Message)}.");
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            throw new CommandFailedException(ExitCodes.Refused, "No backup was made, because it was interrupted.");
        }
    }

    private async Task<bool> CheckServerAsync(BackupMember member, DbConnection connection, CancellationToken cancel)
    {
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

    private async Task<BackupSnapshot> TakeSnapshotAsync(BackupMembers members, CancellationToken cancel)
    {
        SnapshotBarrier barrier = new(new SnapshotSetup(
            new DatabaseKinds(), TimeProvider.System, () => members.All.Select(one => one.Definition),
            (wanted, stop) => members.All.First(one => one.Definition == wanted).Database.OpenAnotherAsync(stop))
        {
            HoldsOutbox = true,
        });
        barrier.Paused = pause => Say($"Commits were paused for {(long)pause.TotalMilliseconds} ms.");
        Say($"Taking a snapshot of {string.Join(", ", members.Copied.Select(one => one.Name))}.");
        try
        {
            for ((long began, string said) = (Stopwatch.GetTimestamp(), ""); ; await Task.Delay(RetryPause, cancel))
            {
                try
                {
                    return await BackupSnapshot.TakeAsync(barrier, members.Copied, hasRestorePoint, cancel);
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

    private async Task<BackedUpDatabase> DumpAsync(
        BackupFolder folder, BackupSnapshot.Part part, CancellationToken cancel)
    {
        string name = part.Member.Name, file = $"{Uri.EscapeDataString(name)}.dump", path;
        lock (folder)
        {
            path = folder.Create(file);
        }

        Task dump = PgDump.RunAsync(part.Member, (NpgsqlConnection)part.Connection, part.Mark, path, cancel);
        do
        {
            await dump.WaitAsync(ProgressEvery, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!dump.IsFaulted && !dump.IsCanceled)
            {
                long kilobytes = (new FileInfo(path).Length + 999) / 1000;
                Say($"{name}: {(dump.IsCompleted ? "dumped" : "so far")} {kilobytes} kB.");
            }
        }
        while (!dump.IsCompleted);
        await dump;
        return await part.Session.RunAsync(one => BackupSql.DescribeAsync(one, name, default), cancel) with
        {
            File = file,
        };
    }

    /// <summary>The switch flushes the restore point, and lets the server archive it at once.</summary>
    private async Task<BackedUpDatabase> FinishRestorePointAsync(
        BackupSnapshot snapshot, BackupSnapshot.Part part, CancellationToken cancel)
    {
        BackupSnapshot.Part first = snapshot.FirstOnServerOf(part);
        string file = await part.AskAsync($"SELECT pg_catalog.pg_walfile_name('{first.Mark}')", cancel);
        if (first == part)
        {
            await part.AskAsync("SELECT pg_catalog.pg_switch_wal()::text", cancel);
            Say($"{part.Member.Name}: the restore point is in the WAL file {file}.");
        }

        return await part.Session.RunAsync(one => BackupSql.DescribeAsync(one, part.Member.Name, default), cancel) with
        {
            Timeline = BackupSql.TimelineOf(file),
            WalPosition = first.Mark,
        };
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

    private void Say(string progress)
    {
        lock (_printing)
        {
            request.Terminal.Error.WriteLine(progress);
        }
    }
}
