using System.Data.Common;
using System.Globalization;
using System.Transactions;
using Ccr.Bench.Db;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Ccr.Bench.Replicas;

/// <summary>
/// An AddCcr application in a process of its own. Its databases are those in its settings. With Ccr:Services it calls
/// that service in place of its second database, and with Urls it is that service. Its transactions leave out the
/// database that Ccr:LogDatabase names.
/// </summary>
internal static class ReplicaPart
{
    internal const string Verb = "replica";

    /// <summary>A line of input that starts a load without end. "SECONDS CLIENTS" measures one.</summary>
    internal const string Endless = "endless";

    /// <summary>A line of input that asks for the seconds that the JIT compiler has worked.</summary>
    internal const string JitTime = "jit";

    /// <summary>A setting: the row that all transactions change.</summary>
    internal const string OnlyRow = "OnlyRow";

    private const int EndlessClients = 2;

    internal static async Task<int> RunAsync(string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Configuration.AddCommandLine(settings);
        builder.Logging.SetMinimumLevel(LogLevel.Error)
            .AddConsole(options => options.LogToStandardErrorThreshold = LogLevel.Trace);
        string[] databases =
            [.. builder.Configuration.GetSection("ConnectionStrings").GetChildren().Select(c => c.Key)];
        string? served = builder.Configuration["Urls"];
        Uri? service = builder.Configuration.GetValue<Uri>("Ccr:Services:depot");
        builder.WebHost.UseKestrelCore().UseUrls(served ?? "http://127.0.0.1:0");
        builder.Services.AddRouting().AddCcr(ccr =>
        {
            Array.ForEach(databases, name => ccr.AddPostgreSql(name));
            _ = served is null ? ccr : ccr.ServeAs("depot");
        });
        builder.Services.AddHttpClient("depot", http => http.BaseAddress = service);
        await using WebApplication app = builder.Build();
        app.MapPost("/{row:int}", (int row, CcrRuntime ccr) => UpdateAsync(ccr, databases[0], row));
        await app.StartAsync();
        CcrRuntime runtime = app.Services.GetRequiredService<CcrRuntime>();
        using HttpClient depot = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient("depot");
        string[] used = [.. databases.Where(name => name != builder.Configuration["Ccr:LogDatabase"])];
        int? onlyRow = builder.Configuration.GetValue<int?>(OnlyRow);
        await ServeAsync(row => TransactAsync(runtime, used, service is null ? null : depot, onlyRow ?? row));
        await app.StopAsync();
        return 0;
    }

    /// <summary>The README's transaction: one UPDATE in each database, in a scope.</summary>
    internal static async Task TransactAsync(CcrRuntime ccr, IEnumerable<string> databases, HttpClient? depot, int row)
    {
        using TransactionScope scope = new(
            TransactionScopeOption.Required,
            new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
            TransactionScopeAsyncFlowOption.Enabled);
        foreach (string database in databases)
        {
            await UpdateAsync(ccr, database, row);
        }

        using HttpResponseMessage? answer =
            depot is null ? null : await depot.PostAsync(new Uri($"{row}", UriKind.Relative), null);
        answer?.EnsureSuccessStatusCode();
        scope.Complete();
    }

    private static async Task UpdateAsync(CcrRuntime ccr, string database, int row)
    {
        await using DbCommand update = (await ccr.OpenAsync(database)).CreateCommand();
        update.CommandText = DbAddresses.UpdateOf(row);
        await update.ExecuteNonQueryAsync();
    }

    private static async Task ServeAsync(Func<int, Task> transaction)
    {
        await Console.Out.WriteLineAsync("ready");
        for (bool isFirst = true; await Console.In.ReadLineAsync() is { } line; isFirst = false)
        {
            if (line == JitTime)
            {
                double compiling = System.Runtime.JitInfo.GetCompilationTime().TotalSeconds;
                await Console.Out.WriteLineAsync(compiling.ToString(CultureInfo.InvariantCulture));
                continue;
            }

            await (isFirst ? transaction(0) : Task.CompletedTask); // it can take longer than a turn
            if (line.Split(' ') is [string seconds, string clients])
            {
                LoadResult result = await DbLoad.RunAsync(
                    int.Parse(clients, CultureInfo.InvariantCulture),
                    TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture)), transaction, default);
                await Console.Out.WriteLineAsync(result.ToLine());
            }
            else
            {
                _ = DbLoad.RunAsync(EndlessClients, TimeSpan.FromHours(1), transaction, default);
                await Console.Out.WriteLineAsync(Endless);
            }
        }
    }
}
