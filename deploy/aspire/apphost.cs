#:sdk Aspire.AppHost.Sdk@13.6.5
#:package Aspire.Hosting.PostgreSQL@13.6.5
#:project ../../samples/WebShop/PostgreSql

// Runs samples/WebShop with a PostgreSQL container. The references become the connection strings that Ccr reads.
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
IResourceBuilder<PostgresServerResource> postgres =
    builder.AddPostgres("postgres").WithArgs("--max_connections=300", "--max_prepared_transactions=300");
IResourceBuilder<PostgresDatabaseResource> orders = postgres.AddDatabase("orders");
IResourceBuilder<PostgresDatabaseResource> stock = postgres.AddDatabase("stock");

builder.AddProject<Projects.WebShop_PostgreSql>("shop")
    .WithHttpEndpoint()
    .WithReference(orders).WaitFor(orders)
    .WithReference(stock).WaitFor(stock);

await builder.Build().RunAsync();
