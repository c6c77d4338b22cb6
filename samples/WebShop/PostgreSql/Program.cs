using Ccr;
using Microsoft.EntityFrameworkCore;
using WebShop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// The names are those of ConnectionStrings in appsettings.json.
builder.Services.AddCcr(ccr => ccr.AddPostgreSql("orders").AddPostgreSql("stock"));

// These contexts join the current TransactionScope. Outside a scope they work as usual.
builder.Services.AddDbContextPool<OrdersContext>(options => options.UseNpgsql().UseCcr("orders"));
builder.Services.AddDbContextPool<StockContext>(options => options.UseNpgsql().UseCcr("stock"));

WebApplication app = builder.Build();
await using (AsyncServiceScope setup = app.Services.CreateAsyncScope())
{
    await setup.ServiceProvider.GetRequiredService<OrdersContext>().Database.EnsureCreatedAsync();
    await setup.ServiceProvider.GetRequiredService<StockContext>().Database.EnsureCreatedAsync();
}

app.MapShop();
app.MapHealthChecks("/health");
await app.RunAsync();
