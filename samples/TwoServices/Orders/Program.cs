using System.Data.Common;
using System.Net;
using System.Transactions;
using Ccr;
using Dapper;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddCcr(ccr => ccr.UseName("orders").AddPostgreSql("orders"));

// Requests to the addresses in Ccr:Services carry the current transaction.
builder.Services.AddHttpClient(
    "billing", http => http.BaseAddress = builder.Configuration.GetValue<Uri>("Ccr:Services:billing"));

WebApplication app = builder.Build();
await using (DbConnection setup = app.Services.GetRequiredService<CcrRuntime>().CreateConnection("orders"))
{
    await setup.ExecuteAsync(
        "CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, customer text NOT NULL, amount int NOT NULL)");
}

app.MapPost("/orders/{customer}/{amount:int:min(1)}", async (
    string customer, int amount, CcrRuntime ccr, IHttpClientFactory http, CancellationToken cancellation) =>
{
    using TransactionScope scope = new(
        TransactionScopeOption.Required,
        new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
        TransactionScopeAsyncFlowOption.Enabled);

    DbConnection orders = await ccr.OpenAsync("orders", cancellation);
    Order order = await orders.QuerySingleAsync<Order>(
        "INSERT INTO orders (customer, amount) VALUES (@customer, @amount) RETURNING *", new { customer, amount });

    using HttpResponseMessage paid =
        await http.CreateClient("billing").PostAsJsonAsync("charges", new { customer, amount }, cancellation);
    if (paid.StatusCode == HttpStatusCode.PaymentRequired)
    {
        return Results.Conflict($"{customer} cannot pay {amount}."); // without Complete, the order is undone
    }

    paid.EnsureSuccessStatusCode();
    scope.Complete(); // the end of the scope commits here and at billing, or throws
    return Results.Ok(order);
});

app.MapGet("/orders", async (CcrRuntime ccr) =>
{
    await using DbConnection orders = ccr.CreateConnection("orders");
    return await orders.QueryAsync<Order>("SELECT * FROM orders ORDER BY id");
});

await app.RunAsync();

internal sealed record Order(int Id, string Customer, int Amount);
