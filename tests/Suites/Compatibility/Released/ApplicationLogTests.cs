using System.Data.Common;
using System.Transactions;

namespace Ccr.Released.Tests;

/// <summary>
/// Three applications of release 2f236be were killed during their last sale, "half". For by-database the commit
/// decision is in the database orders, and for by-log it is in the log. Both are still prepared in stock. The sale of
/// undecided is prepared in both databases, and its log has no decision.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs("xz /usr/lib/postgresql/15/bin/postgres")]
public sealed class ApplicationLogTests : IDisposable
{
    private const string Prepared = "SELECT count(*) FROM pg_prepared_xacts";
    private readonly DirectoryInfo _scratch = TestFolder.Create();

    [Fact]
    public async Task Each_application_recovers_its_last_transaction_and_commits_a_new_one()
    {
        await Archive.UnpackAsync("embedded", _scratch.FullName);
        await Archive.RunAsync("chmod", "755", _scratch.FullName);
        await using StoredCluster orders = new(PathOf("orders"), 26461), stock = new(PathOf("stock"), 26462);
        await Task.WhenAll(orders.StartAsync(), stock.StartAsync());
        async Task<(string, string)> BothAsync(string sql) =>
            (await orders.ScalarAsync(sql), await stock.ScalarAsync(sql));
        Assert.Equal(("1", "3"), await BothAsync(Prepared));

        // Each application ends its own prepared transactions, and leaves those of the others alone.
        foreach ((string application, (string, string) left) in
            new[] { ("by-database", ("1", "2")), ("by-log", ("1", "1")), ("undecided", ("0", "0")) })
        {
            await using CcrRuntime ccr = await StartAsync(application, orders, stock);
            await SellAsync(ccr);
            await Until.TrueAsync(async () => await BothAsync(Prepared) == left, $"{application} recovers", 120_000);
        }

        Assert.Equal(
            ("by-database by-log", "by-database by-log"),
            await BothAsync("SELECT string_agg(application, ' ' ORDER BY application) FROM sales WHERE sale = 'half'"));
        Assert.Equal(("44", "44"), await BothAsync("SELECT count(*) FROM sales WHERE sale <> 'later'"));
        Assert.Equal(("3", "3"), await BothAsync("SELECT count(*) FROM sales WHERE sale = 'later'"));
    }

    public void Dispose() => _scratch.Delete(recursive: true);

    internal static async Task SellAsync(CcrRuntime ccr)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        foreach (string database in new[] { "orders", "stock" })
        {
            await using DbCommand insert = (await ccr.OpenAsync(database)).CreateCommand();
            insert.CommandText = "INSERT INTO sales VALUES ('new', 'later')";
            await insert.ExecuteNonQueryAsync();
        }

        scope.Complete();
    }

    private async Task<CcrRuntime> StartAsync(string application, StoredCluster orders, StoredCluster stock)
    {
        // Only the host changes, in the stored file too: the application's configuration is the one that it stored.
        string registry = PathOf($"logs/{application}/{application}-1/databases.json");
        await File.WriteAllTextAsync(registry, (await File.ReadAllTextAsync(registry))
            .Replace(orders.OriginalConnectionString, orders.ConnectionString, StringComparison.Ordinal)
            .Replace(stock.OriginalConnectionString, stock.ConnectionString, StringComparison.Ordinal));
        return await CcrRuntime.StartAsync(setup =>
        {
            setup.UseLog(PathOf($"logs/{application}")).UseName(application)
                .AddPostgreSql("orders", orders.ConnectionString).AddPostgreSql("stock", stock.ConnectionString);
            if (application != "by-database")
            {
                setup.DecideInLog();
            }
        });
    }

    private string PathOf(string name) => Path.Combine(_scratch.FullName, "embedded", name);
}
