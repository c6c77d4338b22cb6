using System.Data.Common;
using Ccr;
using Ccr.Client;
using Ccr.Messaging;
using Dapper;

namespace KubernetesShop;

/// <summary>An order is one transaction over three databases and a message.</summary>
internal static class Endpoints
{
    /// <summary>Responds with 409 if nothing was changed. After 500, recovery commits all of it or nothing.</summary>
    public static async Task<IResult> OrderAsync(Guid id, int customer, CcrRuntime ccr, IHttpClientFactory http)
    {
        try
        {
            await ccr.RunAsync(async cancel =>
            {
                await RecordAsync(await ccr.OpenAsync("orders", cancel), id, customer);
                await RecordAsync(await ccr.OpenAsync("stock", cancel), id, customer);
                using HttpResponseMessage paid = await http.CreateClient("billing")
                    .PostAsync(new Uri($"charges/{id}/{customer}", UriKind.Relative), null, cancel);
                paid.EnsureSuccessStatusCode();
                await ccr.Outbox.SendAsync(new OutboxMessage("receipts", id.ToByteArray()) { Id = $"{id}" }, cancel);
            });
            return Results.Ok();
        }
        catch (Exception e) when (e is not (CcrOutcomeUnknownException or CcrDamageException)) // nothing has committed
        {
            return Results.Text(e.Message, statusCode: StatusCodes.Status409Conflict);
        }
    }

    /// <summary>It runs in the shop's transaction.</summary>
    public static Task ChargeAsync(Guid id, int customer, CcrRuntime ccr) =>
        ccr.RunAsync(async cancel => await RecordAsync(await ccr.OpenAsync("accounts", cancel), id, customer));

    /// <summary>A message can arrive twice.</summary>
    public static Task FileReceiptAsync(Guid id, CcrRuntime ccr) => ccr.RunAsync(async cancel =>
    {
        if (await ccr.Inbox.TryAddAsync("receipts", $"{id}", cancel))
        {
            DbConnection accounts = await ccr.OpenAsync("accounts", cancel);
            await accounts.ExecuteAsync("INSERT INTO receipts VALUES (@id)", new { id });
        }
    });

    private static Task<int> RecordAsync(DbConnection database, Guid id, int customer) => database.ExecuteAsync(
        "UPDATE totals SET orders = orders + 1 WHERE customer = @customer; INSERT INTO entries VALUES (@id, @customer)",
        new { id, customer });
}
