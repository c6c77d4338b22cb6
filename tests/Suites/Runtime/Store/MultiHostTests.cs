using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>The connection string lists a primary and its standby, as the DBA guide recommends.</summary>
[Trait("Category", "Long")]
public sealed class MultiHostTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Fact]
    public async Task RunAsync_retries_while_the_driver_remembers_that_no_host_is_a_primary()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", cluster: server);
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            SettingsOf(orders),
            setup => setup.AddPostgreSql("stock", $"{TwoHosts(stock.Gate.Port, stock)};Host Recheck Seconds=1")));
        await WriteAsync(ccr, 1, orders, stock);
        await server.StopAsync();
        await server.StartAsStandbyAsync();
        Task? promotion = null;

        await ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("orders", cancel), 2);
            try
            {
                await InsertAsync(await ccr.OpenAsync("stock", cancel), 2);
            }
            catch (NpgsqlException e) when (e is { IsTransient: false, InnerException: null, SqlState: null })
            {
                await (promotion ??= server.PromoteAsync());
                throw;
            }
        });

        await AssertEndedAsync(2, isThere: true, orders, stock);
        await StopReplicasAsync();
    }

    /// <summary>A machine that is switched off does not refuse connections.</summary>
    [Fact]
    public async Task The_store_is_found_behind_a_host_that_does_not_answer()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        string hosts = TwoHosts(((IPEndPoint)silent.LocalEndpoint).Port, orders);

        IHost host = await StartReplicaAsync(
            [.. DefaultsOf(stock), "Ccr:LogDatabase=orders", InLog],
            setup => setup.AddPostgreSql("orders", $"{hosts};Timeout=6")); // above Ccr's limit, as the default is

        await Until.TrueAsync(() => CcrOf(host).Parts.Manager?.Runner.Own is not null, "it has a slot", 40_000);
        await WriteAsync(CcrOf(host), 1, orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    private static string TwoHosts(int first, Db second) =>
        $"{second.Text};Host=127.0.0.1:{first},127.0.0.1:{second.Gate.Port};Target Session Attributes=primary";
}
