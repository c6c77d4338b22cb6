namespace Ccr.Databases.Testing;

/// <summary>Two streaming standbys of a cluster. A commit waits for either of them: <c>ANY 1</c>.</summary>
public sealed class PostgreSqlQuorum : IAsyncDisposable
{
    private readonly PostgreSqlCluster _primary;
    private readonly PostgreSqlCluster[] _standbys;

    private PostgreSqlQuorum(PostgreSqlCluster primary, PostgreSqlCluster[] standbys) =>
        (_primary, _standbys) = (primary, standbys);

    /// <summary>Returns when both are streaming.</summary>
    public static async Task<PostgreSqlQuorum> StartAsync(PostgreSqlCluster primary)
    {
        await primary.ExecuteAsync("ALTER SYSTEM SET wal_keep_size = '256MB'");
        await primary.ExecuteAsync("SELECT pg_reload_conf()");

        // The copies get this setting too. The primary reads it when they run.
        await primary.ExecuteAsync("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'");
        string[] settings =
        [
            $"primary_conninfo=host={primary.SocketFolder} port={primary.Port} user=ccr",
            "wal_retrieve_retry_interval=200ms",
        ];
        PostgreSqlQuorum quorum = new(primary, [await primary.CopyAsync(settings), await primary.CopyAsync(settings)]);
        await Task.WhenAll(quorum._standbys.Select(one => one.StartAsStandbyAsync()));
        await primary.ExecuteAsync("SELECT pg_reload_conf()");
        await quorum.StreamsAsync();
        return quorum;
    }

    /// <summary>Waits until both are streaming.</summary>
    public Task StreamsAsync() => Until.TrueAsync(
        async () => await _primary.ScalarAsync(
            "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'") == "2",
        "two standbys are streaming", 120_000);

    /// <summary>
    /// Promotes a standby at the address of the primary, which the caller has stopped cleanly. Returns when it accepts
    /// writes. The old primary becomes a standby.
    /// </summary>
    /// <param name="which">0 or 1.</param>
    public async Task PromoteAsync(int which)
    {
        PostgreSqlCluster standby = _standbys[which];
        await standby.StopAsync();
        string old = $"{standby.DataFolder}.old";
        Directory.Move(_primary.DataFolder, old);
        Directory.Move(standby.DataFolder, _primary.DataFolder);
        Directory.Move(old, standby.DataFolder);
        await _primary.StartAsStandbyAsync();
        await _primary.ExecuteAsync("SELECT pg_promote(wait => false)");
        await Until.TrueAsync(
            async () => await _primary.ScalarAsync("SELECT pg_is_in_recovery()") == "False", "it is promoted", 120_000);
        await standby.StartAsStandbyAsync();
        await _primary.ExecuteAsync("SELECT pg_logical_emit_message(true, 'test', '')");
    }

    /// <summary>The primary continues without them.</summary>
    public async Task RemoveAsync()
    {
        await _primary.ExecuteAsync("ALTER SYSTEM RESET synchronous_standby_names");
        await _primary.ExecuteAsync("SELECT pg_reload_conf()");
        await DisposeAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (PostgreSqlCluster standby in _standbys)
        {
            await standby.DisposeAsync();
        }
    }
}
