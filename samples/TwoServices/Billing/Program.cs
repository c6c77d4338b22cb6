using System.Data.Common;
using Ccr;
using Dapper;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// ServeAs lets requests work in their caller's transaction.
builder.Services.AddCcr(ccr => ccr.UseName("billing").AddPostgreSql("accounts").ServeAs("billing"));

WebApplication app = builder.Build();
await using (DbConnection setup = app.Services.GetRequiredService<CcrRuntime>().CreateConnection("accounts"))
{
    await setup.ExecuteAsync("CREATE TABLE IF NOT EXISTS accounts AS SELECT 'alice' AS customer, 100 AS balance");
}

app.MapPost("/charges", (Charge charge, CcrRuntime ccr) => ccr.RunAsync(async cancellation =>
{
    // RunAsync joins the caller's transaction, so the caller decides whether this commits.
    DbConnection accounts = await ccr.OpenAsync("accounts", cancellation);
    int charged = await accounts.ExecuteAsync(
        "UPDATE accounts SET balance = balance - @Amount WHERE customer = @Customer AND @Amount BETWEEN 1 AND balance",
        charge);
    return charged == 1 ? Results.NoContent() : Results.StatusCode(StatusCodes.Status402PaymentRequired);
}));

app.MapGet("/accounts", async (CcrRuntime ccr) =>
{
    await using DbConnection accounts = ccr.CreateConnection("accounts");
    return await accounts.QueryAsync<Account>("SELECT customer, balance FROM accounts");
});

await app.RunAsync();

internal sealed record Charge(string Customer, int Amount);

internal sealed record Account(string Customer, int Balance);
