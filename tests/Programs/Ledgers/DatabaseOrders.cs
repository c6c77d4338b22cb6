using Npgsql;

namespace Ccr.Ledgers;

/// <summary>Keeps the orders in PostgreSQL, and streams a large report from it.</summary>
internal static class DatabaseOrders
{
    internal static void Map(WebApplication app, string connectionString)
    {
        NpgsqlDataSource database = NpgsqlDataSource.Create(connectionString);
        app.MapPost("/orders/{id}", async (string id) =>
        {
            await using NpgsqlCommand insert =
                database.CreateCommand("INSERT INTO orders VALUES ($1) RETURNING number");
            insert.Parameters.AddWithValue(id);
            return await insert.ExecuteScalarAsync();
        });
        app.MapGet("/orders", context => SendAsync(context, "SELECT id || ' ' || number FROM orders"));
        app.MapGet(
            "/export", context => SendAsync(context, "SELECT lpad(generate_series(0, 40959)::text, 1023, '0')"));

        async Task SendAsync(HttpContext context, string query)
        {
            await using NpgsqlCommand select = database.CreateCommand(query);
            await using NpgsqlDataReader rows = await select.ExecuteReaderAsync();
            while (await rows.ReadAsync())
            {
                await context.Response.WriteAsync(rows.GetString(0) + "\n");
            }
        }
    }
}
