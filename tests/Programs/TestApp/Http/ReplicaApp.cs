using System.Data.Common;
using System.Transactions;

namespace Ccr.TestApp.Http;

/// <summary>A replica of a service or of its caller. The section Ccr says which.</summary>
internal static class ReplicaApp
{
    public static WebApplication Build(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
        builder.Logging.ClearProviders().AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddFilter("Microsoft", LogLevel.Warning).AddFilter("System", LogLevel.Warning);
        builder.Services.AddCcr(ccr =>
            (builder.Configuration["Etcd"] is { Length: > 0 } etcd ? ccr.UseCluster(etcd) : ccr.UseLogInDatabase("own"))
            .AddPostgreSql("own"));
        WebApplication app = builder.Build();
        app.MapPost("/add/{row:int}", AddAsync);
        app.MapPost("/sell/{row:int}", async (int row, CcrRuntime ccr, IHttpClientFactory clients) =>
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            await AddAsync(row, ccr);
            Uri add = new($"{app.Configuration["Ccr:Services:depot"]}add/{row}");
            (await clients.CreateClient().PostAsync(add, null)).EnsureSuccessStatusCode();
            scope.Complete();
        });
        app.MapPost("/run/{path}/{row:int}", (string path, int row, CcrRuntime ccr, IHttpClientFactory clients) =>
            ccr.RunAsync(async cancel =>
            {
                await AddAsync(row, ccr);
                Uri address = new($"{app.Configuration["Ccr:Services:depot"]}{path}/{row}");
                (await clients.CreateClient().PostAsync(address, null, cancel)).EnsureSuccessStatusCode();
            }));
        return app;
    }

    private static async Task AddAsync(int row, CcrRuntime ccr)
    {
        await using DbCommand command = (await ccr.OpenAsync("own")).CreateCommand();
        command.CommandText = $"INSERT INTO t VALUES ({row})";
        await command.ExecuteNonQueryAsync();
    }
}
