using Ccr;
using Microsoft.EntityFrameworkCore;
using WebShop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
MariaDbServerVersion version = new("10.5.0");

// The names are those of ConnectionStrings in appsettings.json.
builder.Services.AddCcr(ccr => ccr.AddPostgreSql("orders").AddMariaDb("stock"));

// These connections join the current TransactionScope. Outside a scope they are ordinary ones.
builder.Services.AddDbContext<OrdersContext>((services, options) => options.UseNpgsql(
    services.GetRequiredService<CcrRuntime>().CreateConnection("orders"), contextOwnsConnection: true));
builder.Services.AddDbContext<StockContext>((services, options) => options.UseMySql(
    services.GetRequiredService<CcrRuntime>().CreateConnection("stock"), version));

WebApplication app = builder.Build();
await using (AsyncServiceScope setup = app.Services.CreateAsyncScope())
{
    await setup.ServiceProvider.GetRequiredService<OrdersContext>().Database.EnsureCreatedAsync();

    // This provider creates and migrates a schema only over a connection of its own.
    await using StockContext stock = new(new DbContextOptionsBuilder<StockContext>()
        .UseMySql(app.Configuration.GetConnectionString("stock"), version).Options);
    await stock.Database.EnsureCreatedAsync();
}

app.MapShop();
app.MapHealthChecks("/health");
await app.RunAsync();
