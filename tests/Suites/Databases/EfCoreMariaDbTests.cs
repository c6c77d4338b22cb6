using Ccr.EfCore.Tests.Generated;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Databases.Tests;

/// <summary>The generated programs of the EfCore suite, with MySQL's provider, which needs EF Core 10.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "MariaDB")]
public sealed class EfCoreMariaDbTests
{
    [Fact]
    public async Task Generated_programs_behave_as_in_their_own_transaction()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        string database = server.ConnectionString(more: "AllowUserVariables=true;UseAffectedRows=false");
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            setup => setup.UseLog(TestFolder.Create().FullName).AddMariaDb("library", database));

        await new Comparison(ccr, UseMariaDb, "int AUTO_INCREMENT", "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213")
            .RunAsync(firstSeed: 1_000, count: 120);

        // Migrate leaves RunAsync, and would take the implicit transaction for one of the program.
        await using Library unused = new(UseMariaDb(new()).UseCcr(ccr.Database("library")).Options);
        await ccr.RunAsync(unused.Database.MigrateAsync);
        Assert.Equal("0", await server.ScalarAsync("SELECT count(*) FROM __EFMigrationsHistory"));

        DbContextOptionsBuilder UseMariaDb(DbContextOptionsBuilder options) => options.UseMySql(
            database, new MariaDbServerVersion("10.5.0"), one => one.EnableRetryOnFailure(2, TimeSpan.Zero, null));
    }
}
