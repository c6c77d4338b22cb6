using System.Globalization;

namespace Ccr.Databases.Testing;

/// <summary>A streaming standby of a cluster. After a failover it answers at the address of its primary.</summary>
public sealed class PostgreSqlStandby : IAsyncDisposable
{
    private readonly PostgreSqlCluster _primary;
    private readonly string _folder;
    private ServerProcess? _process;

    private PostgreSqlStandby(PostgreSqlCluster primary, string folder) => (_primary, _folder) = (primary, folder);

    private string Port => _primary.Port.ToString(CultureInfo.InvariantCulture);

    /// <summary>Copies the cluster, and returns when the copy is streaming.</summary>
    public static Task<PostgreSqlStandby> StartAsync(PostgreSqlCluster primary, bool isSynchronous = true) =>
        StartAsync(primary, isSynchronous, ["-h", primary.SocketFolder, "-p", $"{primary.Port}"]);

    /// <summary>The same for an asynchronous standby with a name, which streams from another port.</summary>
    /// <param name="primary">The cluster.</param>
    /// <param name="name">Its application name.</param>
    /// <param name="port">A port on loopback that leads to the cluster.</param>
    /// <param name="slot">The name of its new replication slot, or null.</param>
    public static Task<PostgreSqlStandby> StartAsync(PostgreSqlCluster primary, string name, int port, string? slot) =>
        StartAsync(
            primary, isSynchronous: false,
            [
                "-d", $"host=127.0.0.1 port={port} application_name={name}",
                .. slot is null ? [] : (string[])["-C", "-S", slot],
            ]);

    private static async Task<PostgreSqlStandby> StartAsync(
        PostgreSqlCluster primary, bool isSynchronous, string[] source)
    {
        PostgreSqlStandby standby = new(primary, await Scratch.MakeAsync("ccr-sb-"));
        await ServerProcess.RunAsync(
            true,
            [
                PostgreSqlPrograms.Find("pg_basebackup"), .. source, "-U", "ccr",
                "-D", Path.Combine(standby._folder, "data"), "-R", "-N", "-c", "fast",
            ]);
        standby.Start(standby._folder, "");
        if (isSynchronous)
        {
            await primary.ExecuteAsync("ALTER SYSTEM SET synchronous_standby_names = '*'");
            await primary.ExecuteAsync("SELECT pg_reload_conf()");
        }

        await Until.TrueAsync(
            async () => await primary.ScalarAsync(
                "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming'")
                == (isSynchronous ? "sync" : "async"),
            "the standby is streaming");
        return standby;
    }

    /// <summary>Kills the standby. It receives nothing that the primary writes from now on.</summary>
    public Task DisconnectAsync() => _process!.KillAllAsync();

    /// <summary>Kills the primary, and promotes the disconnected standby at the primary's address.</summary>
    public async Task FailOverAsync()
    {
        await _primary.KillAsync();
        Start(_primary.SocketFolder, "127.0.0.1");
        await Until.TrueAsync(
            async () =>
            {
                try
                {
                    return await _primary.ScalarAsync("SELECT pg_promote()") == "True";
                }
                catch (Npgsql.NpgsqlException)
                {
                    return false; // it is still starting
                }
            },
            "the standby is promoted", 60_000);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _process?.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private void Start(string sockets, string address)
    {
        _process?.Dispose();
        _process = ServerProcess.Start(
            Path.Combine(_folder, "log"), _folder, PostgreSqlPrograms.Find("postgres"), "-D",
            Path.Combine(_folder, "data"), "-k", sockets, "-p", Port, $"--listen_addresses={address}",
            "--search_path=no_schema,public",
            "--max_prepared_transactions=300", "--max_connections=200", "--shared_buffers=32MB", "--lc_messages=C",
            "--dynamic_shared_memory_type=mmap", "--fsync=off", "--wal_retrieve_retry_interval=200ms");
    }
}
