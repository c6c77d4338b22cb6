using System.Data.Common;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Released.Tests;

/// <summary>
/// The caller "shop" and its service "billing" from the archives of release 824f871f, at their original addresses.
/// Each has a database of its own name.
/// </summary>
internal sealed class StoredServices(Func<string, string> textOf) : IAsyncDisposable
{
    internal const string Caller = "shop", Service = "billing";

    private const string ServiceUrl = "http://127.0.0.1:26513/";

    private readonly Dictionary<string, WebApplication> _running = [];

    internal async Task StartAsync(string name)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(name == Caller
            ? ["--urls=http://127.0.0.1:0", "--Ccr:Listen=127.0.0.1:26511", $"--Ccr:Services:payments={ServiceUrl}"]
            : [$"--urls={ServiceUrl}", "--Ccr:Listen=127.0.0.1:26512", "--Ccr:ServeAs=payments"]);
        builder.Logging.ClearProviders();
        builder.Services.AddCcr(ccr => ccr.UseName(name).AddPostgreSql(name, textOf(name))).AddHttpClient();
        WebApplication app = _running[name] = builder.Build();
        app.MapPost("/{sale}", (string sale) => SellAsync(sale, name));
        await app.StartAsync();
    }

    /// <summary>Writes the sale in a transaction. The caller also calls the service in it.</summary>
    internal Task SellAsync(string sale, string name = Caller)
    {
        IServiceProvider services = _running[name].Services;
        CcrRuntime ccr = services.GetRequiredService<CcrRuntime>();
        return ccr.RunAsync(async cancel =>
        {
            await using DbCommand insert = (await ccr.OpenAsync(name, cancel)).CreateCommand();
            insert.CommandText = $"INSERT INTO sales VALUES ('{name}', '{sale}')";
            await insert.ExecuteNonQueryAsync(cancel);
            if (name == Caller)
            {
                using HttpResponseMessage response = await services.GetRequiredService<HttpClient>()
                    .PostAsync(new Uri(ServiceUrl + sale), null, cancel);
                response.EnsureSuccessStatusCode();
            }
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (WebApplication app in _running.Values)
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }
}
