using Ccr.Ledgers;
using Microsoft.Win32.SafeHandles;

WebApplication app = WebApplication.Create(args);
if (app.Configuration["Database"] is { } database)
{
    DatabaseOrders.Map(app, database);
}
else
{
    List<string> orders = [];
    app.MapPost("/orders/{id}", (string id) =>
    {
        lock (orders)
        {
            orders.Add($"{id} {orders.Count + 1}\n");
            return orders.Count;
        }
    });
    app.MapGet("/orders", () =>
    {
        lock (orders)
        {
            return string.Concat(orders);
        }
    });
}

app.MapPost("/append", () => File.AppendAllTextAsync("data", $"{Guid.NewGuid()}"));
app.MapPost("/overwrite", async () =>
{
    using SafeFileHandle file = File.OpenHandle("data", access: FileAccess.ReadWrite);
    await RandomAccess.WriteAsync(
        file, Guid.NewGuid().ToByteArray(), Random.Shared.NextInt64(RandomAccess.GetLength(file) - 100));
});
await app.RunAsync(app.Configuration["Listen"] ?? "http://127.0.0.1:8080");
