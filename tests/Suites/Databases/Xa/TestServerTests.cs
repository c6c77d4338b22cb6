using Ccr.Databases.Testing;

namespace Ccr.Xa.Tests;

/// <summary>The database servers of different tests do not disturb each other.</summary>
[Trait("Category", "Integration")]
[Trait("Servers", "MariaDB")]
public sealed class TestServerTests
{
    /// <summary>At its start, MariaDB deletes all files of temporary tables. A server that loses one crashes.</summary>
    [Fact]
    public async Task A_starting_MariaDB_leaves_the_temporary_tables_of_another_alone()
    {
        await using MariaDbInstance running = await MariaDbInstance.StartNewAsync();
        string table = Path.Combine(await running.ScalarAsync("SELECT @@tmpdir"), $"#sql-{Guid.NewGuid():N}.MAI");
        await running.ExecuteAsync($"SELECT 1 INTO OUTFILE '{table}'");

        await using MariaDbInstance starting = await MariaDbInstance.StartNewAsync();

        Assert.True(File.Exists(table));
    }

    /// <summary>Linux has 4,096 segments. When they are used up, no PostgreSQL starts until the next boot.</summary>
    [Fact]
    public async Task A_PostgreSQL_leaves_no_segment_of_shared_memory()
    {
        PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string segment = (await server.ScalarAsync("SELECT pg_read_file('postmaster.pid')")).Split('\n')[6]
            .Split(' ')[^1];
        bool Exists() => File.ReadLines("/proc/sysvipc/shm")
            .Any(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1] == segment);
        Assert.True(Exists());

        await server.DisposeAsync();

        await Until.TrueAsync(() => !Exists(), "the segment is removed", 5_000);
    }
}
