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
}
