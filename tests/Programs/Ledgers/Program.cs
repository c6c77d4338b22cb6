List<string> orders = [];
WebApplication app = WebApplication.Create(args);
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
await app.RunAsync("http://127.0.0.1:8080");
