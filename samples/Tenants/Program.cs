// Moves 30 from the tenant north to the tenant south in one transaction, with each of the three forms of tenancy.
using System.Collections.Concurrent;
using System.Transactions;
using Ccr;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Tenants;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddConsole(log => log.LogToStandardErrorThreshold = LogLevel.Trace);
string connectionString = builder.Configuration.GetConnectionString("shared")
    ?? "Host=localhost;Username=shop;Password=shop;Database=tenants";
builder.Services.AddCcr(ccr => ccr.AddPostgreSql("shared", connectionString));
using IHost host = builder.Build();

XaDatabase shared = host.Services.GetRequiredService<CcrRuntime>().Database("shared");
ConcurrentDictionary<string, XaDatabase> databases = new();
await CreateTablesAsync();
await host.StartAsync();

await TransferAsync("databases", tenant => new Ledger(DatabaseOf(tenant)));
await TransferAsync("schemas", tenant => new Ledger(shared, new TenantSetting("search_path", tenant)));
await TransferAsync("rows", tenant => new Ledger(shared, new TenantSetting("app.tenant", tenant)));
await host.StopAsync();

// Each XaDatabase has a connection pool, so there is one for each tenant.
XaDatabase DatabaseOf(string tenant) => databases.GetOrAdd(tenant, name =>
{
    NpgsqlConnectionStringBuilder own = new(connectionString);
    own.Database += $"_{name}";
    return XaDatabase.PostgreSql(name, own.ConnectionString);
});

static async Task TransferAsync(string form, Func<string, Ledger> ledgerOf)
{
    await using Ledger north = ledgerOf("north"), south = ledgerOf("south");
    using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
    {
        north.Add(new Entry { Amount = -30 });
        south.Add(new Entry { Amount = 30 });
        await Task.WhenAll(north.SaveChangesAsync(), south.SaveChangesAsync());
        scope.Complete();
    }

    Console.WriteLine(
        $"{form}: north {await north.Entries.SumAsync(e => e.Amount)}, "
        + $"south {await south.Entries.SumAsync(e => e.Amount)}");
}

async Task CreateTablesAsync()
{
    await using Ledger north = new(DatabaseOf("north")), south = new(DatabaseOf("south")), all = new(shared);
    await north.Database.EnsureCreatedAsync();
    await south.Database.EnsureCreatedAsync();
    if (await all.Database.EnsureCreatedAsync())
    {
        await all.Database.ExecuteSqlRawAsync("""
            CREATE SCHEMA north CREATE TABLE "Entries" (LIKE public."Entries" INCLUDING ALL);
            CREATE SCHEMA south CREATE TABLE "Entries" (LIKE public."Entries" INCLUDING ALL);
            ALTER TABLE "Entries" ADD tenant text NOT NULL DEFAULT current_setting('app.tenant', true),
                ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            CREATE POLICY own ON "Entries" USING (tenant = current_setting('app.tenant'));
            """);
    }
}
