using System.Transactions;
using Npgsql;

// The README's program without Ccr. With the argument "scope", Npgsql prepares and commits both databases, and records
// no decision. Otherwise each INSERT commits by itself. A second argument is the number of sales.
NpgsqlDataSource[] databases =
[
    NpgsqlDataSource.Create(Environment.GetEnvironmentVariable("ConnectionStrings__orders")!),
    NpgsqlDataSource.Create(Environment.GetEnvironmentVariable("ConnectionStrings__stock")!),
];
TransactionOptions options = new() { IsolationLevel = IsolationLevel.ReadCommitted }; // the level of RunAsync
for (long left = args is [_, var sales] ? long.Parse(sales, provider: null) : long.MaxValue; left > 0; left--)
{
    Guid sale = Guid.NewGuid();
    using TransactionScope? scope = args is ["scope", ..]
        ? new(TransactionScopeOption.Required, options, TransactionScopeAsyncFlowOption.Enabled)
        : null;
    foreach (NpgsqlDataSource database in databases)
    {
        await using NpgsqlConnection connection = await database.OpenConnectionAsync();
        using NpgsqlCommand insert = new("INSERT INTO sales VALUES (@id)", connection);
        insert.Parameters.Add(new NpgsqlParameter("id", sale));
        await insert.ExecuteNonQueryAsync();
    }

    scope?.Complete();
}
