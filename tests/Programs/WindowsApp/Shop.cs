using System.Data.Common;
using System.Transactions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.WindowsApp;

/// <summary>Applications that put a number into two databases; the scope of a negative one is not completed.</summary>
internal static class Shop
{
    /// <summary>With an embedded manager. Even numbers go by Npgsql's own connections, odd ones by ours.</summary>
    public static async Task<int> ScopesAsync(string log, string orders, string stock, string[] numbers)
    {
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr => ccr.UseLog(log).UseName("shop").DecideInLog()
            .AddPostgreSql("orders", orders).AddPostgreSql("stock", stock));
        foreach (int number in numbers.Select(int.Parse))
        {
            await InScopeAsync(number, async () =>
            {
                if (number % 2 != 0)
                {
                    await InsertAsync(await ccr.OpenAsync("orders"), number);
                    await InsertAsync(await ccr.OpenAsync("stock"), number);
                    return;
                }

                await ccr.AssistAsync(["orders", "stock"]);
                foreach (string database in (string[])[orders, stock])
                {
                    await using NpgsqlConnection connection = new(database);
                    await connection.OpenAsync();
                    await InsertAsync(connection, number);
                }
            });
        }

        return 0;
    }

    public static async Task<int> ServeAsync(string node, string stock)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            ["--urls=http://127.0.0.1:0", "--hostBuilder:reloadConfigOnChange=false"]);
        builder.Services.AddCcr(ccr => ccr.UseNode(node).AddPostgreSql("stock", stock).ServeAs("store"));
        await using WebApplication app = builder.Build();
        app.MapPost("/{number:int}", async (int number, CcrRuntime ccr) =>
            await InsertAsync(await ccr.OpenAsync("stock"), number));
        await app.RunAsync();
        return 0;
    }

    public static async Task<int> CallAsync(string node, string orders, string url)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddCcr(ccr => ccr.UseNode(node).AddPostgreSql("orders", orders).AddService("store", url));
        using IHost host = builder.Build();
        await host.StartAsync();
        using HttpClient http = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        foreach (int number in (int[])[1, -2, 3])
        {
            await InScopeAsync(number, async () =>
            {
                await InsertAsync(await host.Services.GetRequiredService<CcrRuntime>().OpenAsync("orders"), number);
                using HttpResponseMessage answer = await http.PostAsync(new Uri($"{url}/{number}"), null);
                answer.EnsureSuccessStatusCode();
            });
        }

        await host.StopAsync();
        return 0;
    }

    private static async Task InScopeAsync(int number, Func<Task> work)
    {
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
        await work();
        if (number > 0)
        {
            scope.Complete();
        }
    }

    private static async Task InsertAsync(DbConnection connection, int number)
    {
        await using DbCommand insert = connection.CreateCommand();
        insert.CommandText = $"INSERT INTO numbers VALUES ({number})";
        await insert.ExecuteNonQueryAsync();
    }
}
