using System.Diagnostics;
using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.Bench.Db;

/// <summary>A new context inserts rows with one SaveChanges, in RunAsync and in EF Core's own transaction.</summary>
internal sealed class SaveChangesBenchmark : IBenchmark
{
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(0.5), WarmUp = TimeSpan.FromSeconds(8);

    public string Name => "db-save";

    public string Group => "db";

    public string Summary => "SaveChanges with 1 and 1,000 rows: RunAsync against EF Core's own transaction";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.ExecuteAsync("""CREATE TABLE "Sales" ("Id" serial PRIMARY KEY, "Amount" int NOT NULL)""");
        string database = server.TcpConnectionString();
        using LogScratch log = new();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            setup => setup.UseLog(log.Root).AddPostgreSql("sales", database), cancellation);
        DbContextOptions own = new DbContextOptionsBuilder().UseNpgsql(database).Options;
        DbContextOptions joining = new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("sales")).Options;
        foreach ((int rows, string label) in ((int, string)[])[(1, "1 row"), (1_000, "1,000 rows")])
        {
            report.Progress($"{Name}: {label}");
            await RateAsync(() => InRunAsync(ccr, joining, rows), WarmUp);
            await RateAsync(() => InOwnTransactionAsync(own, rows), WarmUp);
            PairedFigure rate = new($"SaveChanges with {label}", "a second", "EF Core's own transaction");
            for (int pair = 0; pair < (OtherBuild.IsShort ? 15 : 41); pair++)
            {
                cancellation.ThrowIfCancellationRequested();
                await rate.AddAsync(
                    () => RateAsync(() => InRunAsync(ccr, joining, rows), Turn),
                    () => RateAsync(() => InOwnTransactionAsync(own, rows), Turn));
            }

            report.Add(rate.WithoutTarget().RatioInRow($"A transaction that inserts {label}"));
        }
    }

    private static async Task<double> RateAsync(Func<Task> transaction, TimeSpan time)
    {
        Stopwatch watch = Stopwatch.StartNew();
        int count = 0;
        for (; watch.Elapsed < time; count++)
        {
            await transaction();
        }

        return count / watch.Elapsed.TotalSeconds;
    }

    private static async Task InRunAsync(CcrRuntime ccr, DbContextOptions options, int rows)
    {
        await using Shop shop = new(options);
        await ccr.RunAsync(_ => shop.SellAsync(rows));
    }

    private static async Task InOwnTransactionAsync(DbContextOptions options, int rows)
    {
        await using Shop shop = new(options);
        await using IDbContextTransaction transaction = await shop.Database.BeginTransactionAsync();
        await shop.SellAsync(rows);
        await transaction.CommitAsync();
    }

    private sealed class Sale
    {
        public int Id { get; init; }

        public int Amount { get; init; }
    }

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Sale> Sales => Set<Sale>();

        public Task<int> SellAsync(int rows)
        {
            Sales.AddRange(Enumerable.Range(0, rows).Select(amount => new Sale { Amount = amount }));
            return SaveChangesAsync();
        }
    }
}
