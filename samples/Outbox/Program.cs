using System.Data.Common;
using Ccr;
using Dapper;
using Outbox;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddCcr(ccr => ccr.AddPostgreSql("sales").AddPostgreSql("loyalty"));
builder.Services.AddHostedService<Relay>();

WebApplication app = builder.Build();
await CreateTablesAsync(app.Services.GetRequiredService<CcrRuntime>());

// A sale and its message go into one database, so selling goes on while the other one is down.
app.MapPost("/sales/{customer}/{amount:int:min(1)}", async (string customer, int amount, CcrRuntime ccr) =>
{
    await using DbConnection sales = ccr.CreateConnection("sales");
    return await sales.QuerySingleAsync<Award>(
        """
        WITH sale AS (INSERT INTO sales (customer, amount) VALUES (@customer, @amount))
        INSERT INTO outbox (customer, points) VALUES (@customer, @amount / 10) RETURNING customer, points
        """,
        new { customer, amount });
});

app.MapGet("/points/{customer}", async (string customer, CcrRuntime ccr) =>
{
    await using DbConnection loyalty = ccr.CreateConnection("loyalty");
    return await loyalty.ExecuteScalarAsync<long>(
        "SELECT points FROM members WHERE customer = @customer", new { customer });
});

await app.RunAsync();

static async Task CreateTablesAsync(CcrRuntime ccr)
{
    await using DbConnection sales = ccr.CreateConnection("sales");
    await sales.ExecuteAsync("""
        CREATE TABLE IF NOT EXISTS sales (id bigserial PRIMARY KEY, customer text NOT NULL, amount int NOT NULL);
        CREATE TABLE IF NOT EXISTS outbox (id bigserial PRIMARY KEY, customer text NOT NULL, points int NOT NULL)
        """);
    await using DbConnection loyalty = ccr.CreateConnection("loyalty");
    await loyalty.ExecuteAsync(
        "CREATE TABLE IF NOT EXISTS members (customer text PRIMARY KEY, points bigint NOT NULL)");
}
