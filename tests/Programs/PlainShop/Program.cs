// samples/KubernetesShop on plain Npgsql, as the baseline for the time until a pod is ready. It connects at no start.
using Dapper;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Npgsql;
using OpenTelemetry.Metrics;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddHttpClient();
builder.Services.AddHealthChecks();
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("Npgsql").AddPrometheusExporter());
await using NpgsqlDataSource orders = NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("orders")!);
await using NpgsqlDataSource stock = NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("stock")!);

WebApplication app = builder.Build();
app.MapHealthChecks("/ready");
app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = _ => false });
app.MapHealthChecks("/health");
app.MapPrometheusScrapingEndpoint();
app.MapPost("/orders/{id}/{customer}", async (Guid id, int customer) =>
{
    foreach (NpgsqlDataSource source in (NpgsqlDataSource[])[orders, stock])
    {
        await using NpgsqlConnection database = await source.OpenConnectionAsync();
        await database.ExecuteAsync("INSERT INTO entries VALUES (@id, @customer)", new { id, customer });
    }
});
await app.RunAsync();
