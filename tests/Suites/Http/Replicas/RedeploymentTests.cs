using System.Transactions;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Microsoft.AspNetCore.Builder;

namespace Ccr.Http.Tests;

/// <summary>Callers and services are replaced, and nobody names a peer or resets a node.</summary>
[Trait("Category", "Integration")]
public sealed class RedeploymentTests(World world, ITestOutputHelper output) : ReplicaServiceTest(world, output)
{
    [Fact]
    public async Task Service_and_caller_are_replaced_also_with_new_logs()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        WebApplication service = await StartServiceAsync(nginx.Ports[0]);
        WebApplication caller = await StartCallerAsync(nginx.Address);
        await SellAsync(caller, nginx.Address);

        await StopAsync(service);
        await AskAsync(Depot, "DROP TABLE ccr.slots, ccr.log; SELECT 1");
        await StartServiceAsync(nginx.Ports[1]);
        await SellAsync(caller, nginx.Address);

        await StopAsync(caller);
        await AskAsync(Shop, "DROP TABLE ccr.slots, ccr.log; SELECT 1");
        WebApplication[] callers = await Task.WhenAll(StartCallerAsync(nginx.Address), StartCallerAsync(nginx.Address));
        foreach (WebApplication one in callers)
        {
            await SellAsync(one, nginx.Address);
        }
    }

    /// <summary>The transaction is not retried, because a retry would succeed at the other replica.</summary>
    [Fact]
    public async Task A_replica_that_stops_finishes_its_open_branches_through_the_others()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        List<WebApplication> replicas = [.. await Task.WhenAll(nginx.Ports.Select(port => StartServiceAsync(port)))];
        WebApplication caller = await StartCallerAsync(nginx.Address);
        await SellAsync(caller, nginx.Address, requests: 4); // loads the code, so that the 5 s of the stop suffice
        int row = NewRow();
        CcrRuntime stopped;
        Task stopping;

        using (TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled))
        {
            await InsertAsync(CcrOf(caller), row);
            string owner = await AddAsync(caller, nginx.Address, row);
            WebApplication leaving = replicas.Single(one => one.Urls.Contains(owner));
            replicas.Remove(leaving);
            stopped = CcrOf(leaving);
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                stopping = StopAsync(leaving);
                using HttpClient plain = new();
                await Until.TrueAsync(
                    async () => await Record.ExceptionAsync(() => plain.GetAsync(new Uri(owner))) is not null,
                    "its port is closed", 60_000);
                await Task.Delay(TimeSpan.FromMilliseconds(200)); // Ccr's stop follows that of the web server
            }

            Assert.Equal(owner, await AddAsync(caller, nginx.Address, row));
            scope.Complete();
        }

        await stopping;
        await ExpectAsync(row, 1, 2);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => stopped.RunAsync(_ => Task.CompletedTask));
        Assert.Equal(replicas[0].Urls, await SellAsync(caller, nginx.Address));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_application_of_the_same_name_is_rejected_while_the_first_has_a_link()
    {
        WebApplication service = await StartServiceAsync();
        Uri address = new(service.Urls.First());
        WebApplication first = await StartCallerAsync(address);
        await SellAsync(first, address);

        WebApplication twin = await StartCallerAsync(address, SettingsOf("shop", await NewDatabaseAsync()));

        await RejectedAsync(twin, address, "UseName");
        await SellAsync(first, address);
    }

    /// <summary>As released programs are set up: with Peers, and perhaps with a directory on one side.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [Trait("Category", "Long")]
    public async Task The_name_of_a_directory_node_in_Peers_keeps_working(bool callerHasDirectory, bool serviceHasOne)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("ccr-peers-");
        string manager = $"127.0.0.1:{KeptPort.Take()}", log = $"--Ccr:LogFolder={directory.FullName}";
        WebApplication service = await StartServiceAsync(
            settings: [$"--Ccr:Listen={manager}", .. serviceHasOne ? [log] : (string[])[]]);
        Gateways gateway = Keep(await Gateways.StartAsync(new Uri(service.Urls.First())));
        gateway.Handle = attempt => attempt.Headers.ContainsKey("ccr-discovery")
            ? attempt.ReplaceAsync(404)
            : attempt.PassAsync();
        Uri address = new(gateway.Addresses[0]);
        WebApplication caller = await StartCallerAsync(
            address, [$"--Ccr:Peers:depot-1={manager}", .. callerHasDirectory ? [log] : (string[])[]]);

        await SellAsync(caller, address, requests: 2);

        await Task.WhenAll(StopAsync(caller), StopAsync(service));
        directory.Delete(recursive: true);
    }
}
