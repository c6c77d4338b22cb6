using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Dapper;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http.Tests;

/// <summary>Handlers that meet a full pool, or the commit of their own transaction.</summary>
[Trait("Category", "Integration")]
public sealed class HandlerConcurrencyTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    private readonly PostgreSqlCluster _server = world.Cluster;

    [Theory]
    [InlineData(TransactionScopeOption.RequiresNew)]
    [InlineData(TransactionScopeOption.Suppress)]
    public async Task Inner_transactions_do_not_deadlock_a_pool_that_branches_have_filled(TransactionScopeOption option)
    {
        int holders = 0;
        WebApplication depot = await StartServiceAsync(
            settings: [$"--ConnectionStrings:own={_server.ConnectionString(Depot)};Maximum Pool Size=2"],
            map: app => app.MapPost("/audited/add/{row:int}", (int row, CcrRuntime ccr) => ccr.RunAsync(async _ =>
            {
                await InsertAsync(ccr, row);
                Interlocked.Increment(ref holders);
                await Until.TrueAsync(() => Volatile.Read(ref holders) == 2, "the pool is full");
                await Ways.InScopeAsync(option, () => ccr.RunAsync(_ => InsertAsync(ccr, 0)));
            })));
        WebApplication shop = await StartCallerAsync(new Uri(depot.Urls.First()));
        Uri audited = new($"{depot.Urls.First()}/audited/");

        await Task.WhenAll(SellAsync(shop, audited), SellAsync(shop, audited));

        Assert.Equal(2, await CountAsync(Depot, 0));
    }

    /// <summary>The handler sends no more statements, so the driver cannot know that the session is gone.</summary>
    [Fact]
    public async Task The_pool_drops_a_session_that_a_rollback_has_terminated()
    {
        TaskCompletionSource<int> session = new();
        TaskCompletionSource released = new();
        WebApplication depot = await StartServiceAsync(
            settings: [$"--ConnectionStrings:own={ConnectionStringOf(Depot, "Maximum Pool Size=1")}"],
            map: app => app.MapPost("/stuck", async (CcrRuntime ccr) =>
            {
                await InsertAsync(ccr, 0);
                session.SetResult(await (await ccr.OpenAsync("own")).QuerySingleAsync<int>("SELECT pg_backend_pid()"));
                await released.Task;
            }));
        Uri address = new(depot.Urls.First());
        WebApplication shop = await StartCallerAsync(address);
        using CancellationTokenSource givesUp = new();
        Task stuck = CcrOf(shop).RunAsync(
            cancel => ClientOf(shop).PostAsync(new Uri(address, "stuck"), null, cancel), givesUp.Token);
        int pid = await session.Task.WaitAsync(Wait.Token());
        string query = $"SELECT count(*) FROM pg_stat_activity WHERE pid = {pid}";

        await givesUp.CancelAsync();
        await Until.TrueAsync(async () => await AskAsync(Depot, query) == "0", "the rollback terminates the session");
        released.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stuck);

        await SellAsync(shop, address); // one attempt, which waits for the pool's only connection
        await ExpectAsync(0, 0, 0);
    }

    /// <summary>The gateway plays a service that has begun to prepare between two attempts of one request.</summary>
    [Fact]
    public async Task A_handler_cannot_commit_a_request_whose_repetition_has_found_the_branch_closed()
    {
        Gateways gateway = Keep(await Gateways.StartAsync(new Uri((await StartServiceAsync()).Urls.First())));
        gateway.Handle = async attempt =>
        {
            if (!attempt.Headers.ContainsKey(RequestContext.Header))
            {
                await attempt.PassAsync();
                return;
            }

            await attempt.ReplaceAsync(StatusCodes.Status409Conflict);
            attempt.Http.Response.Headers["ccr-response"] = "final";
            attempt.Http.Response.Headers[CcrActionMiddleware.RefusedHeader] = $"{(int)RefusalCode.NotBegun}";
        };
        Uri depot = new(gateway.Addresses[0]);
        WebApplication middle = await StartAsync(
            [.. SettingsOf("middle", await NewDatabaseAsync()), "--Ccr:ServeAs=mid", $"--Ccr:Services:depot={depot}"],
            null,
            app => app.MapPost("/add/{row:int}", async (int row) =>
                (await Assert.ThrowsAsync<CcrRefusedException>(() => AddAsync(app, depot, row))).Message));
        Uri address = new(middle.Urls.First());
        WebApplication shop =
            await StartAsync([.. SettingsOf("shop", Shop), $"--Ccr:Services:mid={address}"], null, null);

        await Assert.ThrowsAsync<TransactionAbortedException>(() => SellAsync(shop, address));
    }
}
