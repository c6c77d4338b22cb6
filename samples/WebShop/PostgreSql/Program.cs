using Ccr;
using Microsoft.EntityFrameworkCore;
using WebShop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// The names are those of ConnectionStrings in appsettings.json.
builder.Services.AddCcr(ccr => ccr.AddPostgreSql("orders").AddPostgreSql("stock"));

// These connections join the current TransactionScope. Outside a scope they are ordinary ones.
builder.Services.AddDbContext<OrdersContext>((services, options) => options.UseNpgsql(
    services.GetRequiredService<CcrRuntime>().CreateConnection("orders"), contextOwnsConnection: true));
builder.Services.AddDbContext<StockContext>((services, options) => options.UseNpgsql(
    services.GetRequiredService<CcrRuntime>().CreateConnection("stock"), contextOwnsConnection: true));

WebApplication app = builder.Build();
await using (AsyncServiceScope setup = app.Services.CreateAsyncScope())
{
    await setup.ServiceProvider.GetRequiredService<OrdersContext>().Database.EnsureCreatedAsync();
    await setup.ServiceProvider.GetRequiredService<StockContext>().Database.EnsureCreatedAsync();
}

app.MapShop();
app.MapHealthChecks("/health");
await app.RunAsync();
