using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Npgsql;
using Respawn;

namespace WebShop.Tests;

/// <summary>Runs the shop on two new databases. Each test class gets its own.</summary>
public sealed class ShopFactory : WebApplicationFactory<Program>, IAsyncLifetime
{
    private static readonly string[] Databases = ["orders", "stock"];

    private readonly string _prefix = $"test_{Guid.NewGuid():N}_";
    private readonly string _server = Environment.GetEnvironmentVariable("SHOP_TEST_SERVER")
        ?? "Host=localhost;Username=shop;Password=shop;Database=postgres";

    /// <summary>Deletes all orders, and puts ten bicycles into stock.</summary>
    public async Task ResetAsync()
    {
        foreach (string database in Databases)
        {
            await using NpgsqlConnection connection = new(ConnectionString(database));
            await connection.OpenAsync();
            Respawner respawner = await Respawner.CreateAsync(connection, new() { SchemasToExclude = ["ccr"] });
            await respawner.ResetAsync(connection);
        }

        await ExecuteAsync(ConnectionString("stock"), """INSERT INTO "Products" VALUES ('bicycle', 10)""");
    }

    public async ValueTask InitializeAsync() => await Task.Run(StartServer); // the shop creates its databases

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync(); // stop the application before its databases go
        foreach (string database in Databases)
        {
            await ExecuteAsync(_server, $"DROP DATABASE {_prefix}{database} WITH (FORCE)");
        }
    }

    /// <summary>Ccr and the contexts both follow these settings, so no service is replaced.</summary>
    protected override void ConfigureWebHost(IWebHostBuilder builder)
    {
        foreach (string database in Databases)
        {
            builder.UseSetting($"ConnectionStrings:{database}", ConnectionString(database));
        }
    }

    private static async Task ExecuteAsync(string connectionString, string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(connectionString);
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }

    private string ConnectionString(string database) =>
        new NpgsqlConnectionStringBuilder(_server) { Database = _prefix + database }.ConnectionString;
}
