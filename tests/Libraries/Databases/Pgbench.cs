namespace Ccr.Databases.Testing;

/// <summary>Other programs, which commit about 250 local transactions a second in each database.</summary>
public sealed class Pgbench : IDisposable
{
    /// <summary>Creates the table that it writes to.</summary>
    public const string Tables = "CREATE TABLE visits (at timestamptz DEFAULT now())";

    private readonly TestProcess[] _clients;

    /// <summary>It logs in as shop. It does not reconnect, so it ends with a failover.</summary>
    public Pgbench(int port, IEnumerable<string> databases, string folder)
    {
        string script = Path.Combine(folder, "visit.sql");
        File.WriteAllText(script, "INSERT INTO visits DEFAULT VALUES;");
        _clients = [.. databases.Select(one => new TestCommand(
            PostgreSqlPrograms.Find("pgbench"), "--no-vacuum", "--rate=250", "--latency-limit=1000", "--client=4",
            "--time=7200", $"--file={script}", "-h", "127.0.0.1", "-p", $"{port}", "-U", "shop", one).Start())];
    }

    /// <summary>Throws if one of the programs has ended.</summary>
    public void AssertRunning()
    {
        if (Array.Find(_clients, one => one.HasExited) is { } ended)
        {
            throw new InvalidOperationException($"pgbench has ended: {ended.Error}");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Array.ForEach(_clients, one => one.Dispose());
}
