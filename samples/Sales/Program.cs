using Ccr;
using Npgsql;

await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup => setup // with a host: services.AddCcr(...)
    .AddPostgreSql("orders", Environment.GetEnvironmentVariable("ConnectionStrings__orders"))
    .AddPostgreSql("stock", Environment.GetEnvironmentVariable("ConnectionStrings__stock")));

for (int left = args is [var sales] ? int.Parse(sales) : 1; left > 0; left--)
{
    Guid sale = Guid.NewGuid();
    await ccr.RunAsync(async cancel =>
    {
        foreach (string database in new[] { "orders", "stock" })
        {
            using var insert = (await ccr.OpenAsync(database, cancel)).CreateCommand(); // or EF Core, or Dapper
            insert.CommandText = "INSERT INTO sales VALUES (@id)";
            insert.Parameters.Add(new NpgsqlParameter("id", sale));
            await insert.ExecuteNonQueryAsync(cancel);
        }
    });
}
