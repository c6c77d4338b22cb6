using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests;

/// <summary>
/// A version removes "audit", which has the store. Calls can fail while both versions run, because their slots have the
/// same names. No transaction may be split, and the new version must work once the old one has stopped.
/// </summary>
[Trait("Category", "Long")]
public sealed class TwoStoresTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private readonly PostgreSqlCluster _server = world.Cluster;

    [Fact]
    public async Task The_deployment_of_a_caller_leaves_no_branch()
    {
        Uri service = new((await StartServiceAsync()).Urls.First());
        WebApplication old = await StartCallerAsync(service, add: await OldVersionAsync());
        await SellAsync(old, service);

        WebApplication next = await StartCallerAsync(service);

        await TrySalesAsync(next, service);
        await RejectedAsync(next, service, "moved the log store");
        await SellAsync(old, service);
        await StopAsync(old);
        await SellAsync(next, service);
    }

    [Fact]
    public async Task The_deployment_of_a_service_leaves_no_branch()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        WebApplication old = await StartServiceAsync(nginx.Ports[0], add: await OldVersionAsync());
        WebApplication next = await StartServiceAsync(nginx.Ports[1]);
        WebApplication caller = await StartCallerAsync(nginx.Address);

        await TrySalesAsync(caller, nginx.Address);
        await StopAsync(old);

        Assert.Equal(next.Urls, await SellAsync(caller, nginx.Address));
    }

    private async Task<Action<WebApplicationBuilder>> OldVersionAsync()
    {
        string audit = _server.ConnectionString(await NewDatabaseAsync());
        return builder =>
        {
            builder.Configuration["Ccr:Databases:audit:Kind"] = "postgresql";
            builder.Configuration["ConnectionStrings:audit"] = audit;
            builder.Configuration["Ccr:LogDatabase"] = "audit";
        };
    }

    private async Task TrySalesAsync(WebApplication caller, Uri service)
    {
        for (int i = 0; i < 4; i++)
        {
            int row = NewRow();
            Exception? error = await Record.ExceptionAsync(async () =>
            {
                using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
                await InsertAsync(CcrOf(caller), row);
                await AddAsync(caller, service, row);
                scope.Complete();
            });
            int rows = error is null ? 1 : 0;
            await ExpectAsync(row, rows, rows);
        }
    }
}
