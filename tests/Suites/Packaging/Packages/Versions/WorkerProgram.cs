namespace Ccr.Packages.Versions;

/// <summary>
/// A program with the PostgreSQL databases "orders" and "stock", and the MariaDB database "audit". It completes the
/// transactions with an even number, and no others.
/// </summary>
internal static class WorkerProgram
{
    public const string Text = """
        using System.Data.Common;
        using System.Transactions;
        using Ccr;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.Extensions.Configuration;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Diagnostics.HealthChecks;
        using Microsoft.Extensions.Hosting;
        using Npgsql;

        string[] both = ["orders", "stock"];
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        Console.WriteLine($".NET {Environment.Version.Major}, Npgsql {Major<NpgsqlBatch>()}, EF {Major<DbContext>()}");
        if (args is ["sell" or "recover"])
        {
            await using CcrRuntime plain = await CcrRuntime.StartAsync(Configure);
            if (args is ["sell"])
                await InScope(0, id => Each(async name => await Insert(await plain.OpenAsync(name), id)));
            return;
        }

        builder.Services.AddCcr(Configure)
            .AddDbContextPool<Orders>((all, options) => options.UseNpgsql().UseCcr(Of(all).Database("orders")))
            .AddDbContextPool<Audit>((all, options) =>
                options.UseMySql(new MariaDbServerVersion("10.5.0")).UseCcr(Of(all).Database("audit")));
        using IHost host = builder.Build();
        await host.StartAsync();
        CcrRuntime ccr = Of(host.Services);

        // Pooled contexts, in parallel.
        await Parallel.ForAsync(1, 41, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (number, _) =>
        {
            await using AsyncServiceScope request = host.Services.CreateAsyncScope();
            Shop[] shops = [request.ServiceProvider.GetService<Orders>(), request.ServiceProvider.GetService<Audit>()];
            if (number == 1)
                Console.WriteLine($"exist: {shops.All(shop => shop.Database.CanConnect())}");
            await InScope(number, async id =>
            {
                foreach (Shop shop in shops)
                {
                    shop.Add(new Sale { id = id });
                    await shop.SaveChangesAsync();
                }
            });
        });

        // These use private members of Npgsql or System.Transactions: a cast, a lent connection, and assisted mode.
        foreach (int odd in new[] { 0, 1 })
        {
            await InScope(100 + odd, id => Each(async name =>
            {
                await using NpgsqlCommand command = (NpgsqlCommand)(await ccr.OpenAsync(name)).CreateCommand();
                command.CommandText = $"INSERT INTO sales VALUES ({id})";
                await command.ExecuteNonQueryAsync();
            }));
            await InScope(200 + odd, id => Each(async name =>
            {
                await using NpgsqlConnection lent = ccr.OpenNpgsql(name);
                await using TextWriter copy = await lent.BeginTextImportAsync("COPY sales FROM STDIN");
                await copy.WriteAsync($"{id}\n");
            }));
            await InScope(300 + odd, id => Assisted(id, id));
        }

        try
        {
            await InScope(400, id => Assisted(id, 300)); // a duplicate, which stock finds when it prepares
        }
        catch (TransactionAbortedException)
        {
            Console.WriteLine("duplicate: aborted");
        }

        Console.WriteLine((await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status);
        await host.StopAsync();

        void Configure(CcrBuilder options) => options.UseLog("log").UseConfiguration(builder.Configuration)
            .AddPostgreSql("orders", configure: source => source.EnableParameterLogging())
            .AddPostgreSql("stock").AddMySql("audit");

        async Task Each(Func<string, Task> work)
        {
            foreach (string name in both)
                await work(name);
        }

        async Task Assisted(int order, int item)
        {
            await ccr.AssistAsync(both);
            await Each(async name =>
            {
                await using NpgsqlConnection own = new(builder.Configuration.GetConnectionString(name));
                await own.OpenAsync();
                await Insert(own, name == "orders" ? order : item);
            });
        }

        static async Task InScope(int id, Func<int, Task> work)
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await work(id);
            if (id % 2 == 0)
                scope.Complete();
        }

        static async Task Insert(DbConnection connection, int id)
        {
            await using DbCommand command = connection.CreateCommand();
            command.CommandText = $"INSERT INTO sales VALUES ({id})";
            await command.ExecuteNonQueryAsync();
        }

        static CcrRuntime Of(IServiceProvider services) => services.GetRequiredService<CcrRuntime>();

        static int Major<T>() => typeof(T).Assembly.GetName().Version.Major;

        class Sale
        {
            public int id { get; set; }
        }

        class Shop(DbContextOptions options) : DbContext(options)
        {
            protected override void OnModelCreating(ModelBuilder model) =>
                model.Entity<Sale>().ToTable("sales").Property(sale => sale.id).ValueGeneratedNever();
        }

        class Orders(DbContextOptions<Orders> options) : Shop(options);

        class Audit(DbContextOptions<Audit> options) : Shop(options);
        """;
}
