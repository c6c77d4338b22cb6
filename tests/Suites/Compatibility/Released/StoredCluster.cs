using Npgsql;

namespace Ccr.Released.Tests;

/// <summary>
/// A PostgreSQL 15 server on an unpacked data directory. The port is part of the identity that Ccr has stored, so it
/// stays the same. The server listens only on a Unix socket in its own directory, and so takes no TCP port.
/// </summary>
internal sealed class StoredCluster(string data, int port) : IAsyncDisposable
{
    private const string Control = "/usr/lib/postgresql/15/bin/pg_ctl";

    internal string ConnectionString => $"Host={data};Port={port};Username=shop;Database=postgres";

    /// <summary>The connection string that the stored files name.</summary>
    internal string OriginalConnectionString => $"Host=127.0.0.1;Port={port};Username=shop;Database=postgres";

    internal async Task StartAsync()
    {
        if (Environment.IsPrivilegedProcess)
        {
            await Archive.RunAsync("chown", "-R", "nobody:nogroup", data);
        }

        await ControlAsync(
            "start", "-l", Path.Combine(data, "log"), "-o",
            $"-p {port} -k {data} -h '' -c max_prepared_transactions=100 -c shared_buffers=8MB");
    }

    /// <summary>The first column of the first row, as text.</summary>
    internal async Task<string> ScalarAsync(string sql)
    {
        await using NpgsqlConnection connection = new(ConnectionString + ";Pooling=false;Enlist=false");
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        return $"{await command.ExecuteScalarAsync()}";
    }

    public async ValueTask DisposeAsync()
    {
        if (File.Exists(Path.Combine(data, "postmaster.pid")))
        {
            await ControlAsync("stop", "-m", "immediate");
        }
    }

    private Task ControlAsync(params string[] arguments)
    {
        string[] user =
            Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] : [];
        return Archive.RunAsync([.. user, "env", "-C", data, Control, "-s", "-t", "120", "-D", data, .. arguments]);
    }
}
