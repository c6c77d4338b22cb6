using System.Transactions;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Bench.Db;

/// <summary>Requests of an application with AddDbContext. Each saves one row in both databases, in one scope.</summary>
internal sealed class EfCoreRequests : IDisposable
{
    private readonly ServiceProvider _services;

    private EfCoreRequests(IReadOnlyList<XaDatabase> databases, bool usesCcr)
    {
        _services = new ServiceCollection()
            .AddDbContext<Orders>(options => Configure(options, databases[0]))
            .AddDbContext<Stock>(options => Configure(options, databases[1]))
            .BuildServiceProvider();

        void Configure(DbContextOptionsBuilder options, XaDatabase database) => _ = usesCcr
            ? options.UseNpgsql().UseCcr(database)
            : options.UseNpgsql(database.CreateConnection(), contextOwnsConnection: true);
    }

    /// <summary>The first request builds EF Core's models, which takes longer than a turn.</summary>
    internal static async Task<EfCoreRequests> StartAsync(IReadOnlyList<XaDatabase> databases, bool usesCcr)
    {
        EfCoreRequests requests = new(databases, usesCcr);
        await requests.RunAsync(row: 0);
        return requests;
    }

    internal async Task RunAsync(int row)
    {
        await using AsyncServiceScope request = _services.CreateAsyncScope();
        using TransactionScope scope = new(
            TransactionScopeOption.Required, new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
            TransactionScopeAsyncFlowOption.Enabled);
        await request.ServiceProvider.GetRequiredService<Orders>().UpdateAsync(row);
        await request.ServiceProvider.GetRequiredService<Stock>().UpdateAsync(row);
        scope.Complete();
    }

    public void Dispose() => _services.Dispose();

    private sealed class Account
    {
        public int Id { get; init; }

        public int V { get; init; }
    }

    private abstract class Accounts(DbContextOptions options) : DbContext(options)
    {
        public Task<int> UpdateAsync(int row)
        {
            Update(new Account { Id = row, V = Environment.TickCount });
            return SaveChangesAsync();
        }

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Account>(account =>
        {
            account.ToTable("account");
            account.Property(one => one.Id).HasColumnName("id").ValueGeneratedNever();
            account.Property(one => one.V).HasColumnName("v");
        });
    }

    private sealed class Orders(DbContextOptions<Orders> options) : Accounts(options);

    private sealed class Stock(DbContextOptions<Stock> options) : Accounts(options);
}
