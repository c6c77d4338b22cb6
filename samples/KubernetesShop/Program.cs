// The program of deploy/kubernetes/shop. It is the shop, or with Role=billing the service that the shop calls.
// With arguments it does one of the chores that the manifests need.
using Ccr;
using KubernetesShop;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;

switch (args)
{
    case ["secrets", .. string[] applications]:
        await Secrets.CreateAsync(applications);
        return;
    case ["volume-id", string claim, string file]:
        await File.WriteAllTextAsync(file, await KubernetesApi.UidOfClaimAsync(claim));
        return;
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
bool isBilling = builder.Configuration["Role"] == "billing";
builder.Services.AddCcr(ccr => _ = isBilling
    ? ccr.UseName("billing").AddPostgreSql("accounts").AddInbox("accounts").ServeAs("billing")
    : ccr.UseName("shop").AddPostgreSql("orders").AddPostgreSql("stock")
        .AddOutbox("orders", services => new ReceiptSender(services.GetRequiredService<IHttpClientFactory>())));
builder.Services.AddHttpClient(
    "billing", http => http.BaseAddress = builder.Configuration.GetValue<Uri>("Ccr:Services:billing"));
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("Ccr").AddPrometheusExporter());

WebApplication app = builder.Build();
app.MapHealthChecks("/ready", new HealthCheckOptions { Predicate = check => check.Tags.Contains("ready") });
app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = _ => false });
app.MapHealthChecks("/health");
app.MapPrometheusScrapingEndpoint();
if (isBilling)
{
    app.MapPost("/charges/{id}/{customer}", Endpoints.ChargeAsync);
    app.MapPost("/receipts/{id}", Endpoints.FileReceiptAsync);
}
else
{
    app.MapPost("/orders/{id}/{customer}", Endpoints.OrderAsync);
}

await app.RunAsync();
