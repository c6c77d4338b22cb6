using System.Collections.Concurrent;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Ccrctl.Backups;

/// <summary>A table has changed between the snapshot and the locks of its dump.</summary>
internal sealed class TableRewrittenException(string message) : Exception(message);

/// <summary>Dumps the databases of a snapshot, a few at a time.</summary>
/// <param name="folder">Gets the files.</param>
/// <param name="atOnce">How many dumps run at a time.</param>
/// <param name="progress">Gets the progress, from several threads.</param>
internal sealed class BackupDumps(BackupFolder folder, int atOnce, TextWriter progress)
{
    private static readonly TimeSpan ProgressEvery = TimeSpan.FromSeconds(5), LookEvery = TimeSpan.FromSeconds(0.2);

    /// <summary>A proxy would end the session of a database that waits for its turn.</summary>
    private static readonly TimeSpan KeepAliveEvery = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, string> _paths = [];

    /// <param name="parts">The snapshot.</param>
    /// <param name="hurries">True: the next dump begins as soon as one has its locks.</param>
    /// <param name="cancel">Ends the dumps.</param>
    /// <exception cref="TableRewrittenException">The dumps must not be used.</exception>
    public async Task<BackedUpDatabase[]> RunAsync(
        IReadOnlyList<SnapshotPart> parts, bool hurries, CancellationToken cancel)
    {
        foreach (string name in parts.Select(one => one.Member.Name).Except(_paths.Keys).ToArray())
        {
            _paths[name] = folder.Create(FileOf(name));
        }

        using SemaphoreSlim turns = new(atOnce);
        ConcurrentBag<BackedUpDatabase> dumped = [];
        await Parallel.ForEachAsync(
            parts, new ParallelOptions { MaxDegreeOfParallelism = parts.Count, CancellationToken = cancel },
            async (part, stop) =>
            {
                while (!await turns.WaitAsync(KeepAliveEvery, stop))
                {
                    await part.AskAsync("SELECT 1", stop);
                }

                dumped.Add(await part.DescribeAsync(stop) with { File = FileOf(part.Member.Name) });
                await DumpAsync(part, () => _ = hurries ? turns.Release() : 0, stop);
                _ = hurries ? 0 : turns.Release();
            });
        return [.. dumped];
    }

    private static string FileOf(string database) => $"{Uri.EscapeDataString(database)}.dump";

    /// <summary>pg_dump locks all tables before it copies the first. From then on, none of them can change.</summary>
    private static async Task RequireSameTablesAsync(
        SnapshotPart part, Task dump, string session, CancellationToken cancel)
    {
        string isCopying = "SELECT count(*) FROM pg_catalog.pg_stat_activity "
            + $"WHERE {PostgreSqlDialect.SessionName} = '{session}' AND query LIKE 'COPY %'; "
            + "SELECT pg_catalog.pg_stat_clear_snapshot()";
        while (!dump.IsCompleted && await part.AskAsync(isCopying, cancel) == "0")
        {
            await dump.WaitAsync(LookEvery, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (await part.AskAsync(one => RewrittenTables.FirstAsync(one, default), cancel) is { } table)
        {
            throw new TableRewrittenException(
                $"The table {Printable.Of(table)} in {part.Member.Name} was truncated, rewritten or replaced "
                + "before its dump could lock it.");
        }
    }

    private async Task DumpAsync(SnapshotPart part, Action locked, CancellationToken cancel)
    {
        (string name, string session) = (part.Member.Name, $"pg_dump {BackupId.New()}");
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        NpgsqlConnection exporter = await part.AskAsync(one => Task.FromResult((NpgsqlConnection)one), cancel);
        Task dump =
            ReportAsync(name, PgDump.RunAsync(part.Member, exporter, part.Exported, session, _paths[name], stop.Token));
        try
        {
            await RequireSameTablesAsync(part, dump, session, cancel);
        }
        catch (Exception e) when (e is TableRewrittenException || !dump.IsFaulted)
        {
            await stop.CancelAsync();
            await dump.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        await part.CloseAsync();
        locked();
        await dump;
        progress.WriteLine($"{name}: dumped {KilobytesOf(name)} kB.");
    }

    private async Task ReportAsync(string name, Task dump)
    {
        while (!dump.IsCompleted)
        {
            await dump.WaitAsync(ProgressEvery).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!dump.IsCompleted)
            {
                progress.WriteLine($"{name}: so far {KilobytesOf(name)} kB.");
            }
        }

        await dump;
    }

    private long KilobytesOf(string name) => (new FileInfo(_paths[name]).Length + 999) / 1000;
}
