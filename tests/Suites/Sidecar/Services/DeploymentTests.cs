using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Databases.Testing;
using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar.Tests.Services;

/// <summary>Sidecars and .NET applications in chains, as replicas, with certificates, and while they stop.</summary>
[Trait("Category", "Long")]
public sealed class DeploymentTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Sidecar = "sidecar", DotNet = ".NET", Local = "http://127.0.0.1";

    private readonly Deployment _deployment = new();
    private readonly DirectoryInfo _certificates = Directory.CreateTempSubdirectory("ccr-certificates-");

    public async ValueTask InitializeAsync() => await _deployment.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (SidecarApp app in _deployment.Apps.OfType<SidecarApp>())
        {
            output.WriteLine($"{app.Name}: {string.Concat(app.Sidecar?.Log.TakeLast(20_000) ?? "")}");
        }

        await _deployment.DisposeAsync();
        _certificates.Delete(recursive: true);
    }

    [Theory]
    [InlineData(Sidecar, Sidecar, Sidecar, false)]
    [InlineData(Sidecar, DotNet, Sidecar, false)]
    [InlineData(DotNet, Sidecar, DotNet, false)]
    [InlineData(Sidecar, Sidecar, DotNet, true)]
    [InlineData(DotNet, Sidecar, Sidecar, true)]
    public async Task A_chain_of_three_commits_or_rolls_back_as_one(
        string first, string second, string third, bool hasCertificates)
    {
        string[] trust = hasCertificates ? Certificate("all") : [];
        App depot = await StartAsync(third, "depot", [.. Deployment.Serving("depot"), .. trust]);
        App billing = await StartAsync(
            second, "billing", [.. Deployment.Serving("billing"), .. Deployment.Calling(depot), .. trust]);
        App shop = await StartAsync(first, "shop", [.. Deployment.Calling(billing), .. trust]);
        billing.Handler = (work, http) => InsertAndCallAsync(work, App.IdOf(http), "depot");
        depot.Handler = async (work, http) =>
        {
            await App.InsertAsync(work, http);
            http.Response.StatusCode = App.IdOf(http) == "broken" ? 500 : 200;
        };

        (await shop.RunAsync(work => InsertAndCallAsync(work, "sold", "billing"))).AssertCommitted();
        (await shop.RunAsync(work => InsertAndCallAsync(work, "broken", "billing"), retries: 0)).AssertFailed();
        (await shop.RunAsync(async work =>
        {
            await InsertAndCallAsync(work, "cancelled", "billing");
            throw new InvalidOperationException("The customer has left.");
        })).AssertFailed();

        Assert.Equal(["POST /sold", "POST /broken", "POST /cancelled"], depot.Requests);
        Assert.Equal(["sold", "sold", "sold"], await Task.WhenAll(_deployment.Apps.Select(app => app.RowsAsync())));
    }

    [Fact]
    public async Task A_caller_with_an_unknown_certificate_does_not_reach_the_program()
    {
        App billing = await StartAsync(Sidecar, "billing", [.. Deployment.Serving("billing"), .. Certificate("one")]);
        App shop = await StartAsync(Sidecar, "shop", [.. Deployment.Calling(billing), .. Certificate("other")]);

        Ending ending = await shop.RunAsync(work => InsertAndCallAsync(work, "sold", "billing"), retries: 0);

        ending.AssertFailed("is not trusted");
        Assert.Equal((0, ""), (billing.Requests.Count, await shop.RowsAsync()));
    }

    [Theory]
    [InlineData(Sidecar, Sidecar, Sidecar, false)]
    [InlineData(DotNet, Sidecar, Sidecar, true)]
    [InlineData(Sidecar, DotNet, Sidecar, true)]
    public async Task Behind_a_load_balancer_all_requests_of_a_transaction_reach_one_replica(
        string caller, string first, string second, bool hasCertificates)
    {
        string[] trust = hasCertificates ? Certificate("all") : [];
        await using LoadBalancer nginx = await LoadBalancer.StartAsync(2);
        App[] replicas = [await ReplicaAsync(first, nginx.Ports[0]), await ReplicaAsync(second, nginx.Ports[1])];
        App shop = await StartAsync(caller, "shop", [$"Ccr:Services:billing={nginx.Address}", .. trust]);
        int sales = 0;

        await Until.TrueAsync(SellAsync, "both replicas have served a transaction");

        Assert.Equal($"{4 * sales}", await replicas[0].CounterAsync());

        async Task<bool> SellAsync()
        {
            HashSet<string> responses = [];
            sales++;
            (await shop.RunAsync(async work => responses.UnionWith(
                await Task.WhenAll(Enumerable.Range(0, 4).Select(i => work.CallAsync($"billing/{i}"))))))
                .AssertCommitted();
            Assert.Single(responses);
            return Array.TrueForAll(replicas, replica => !replica.Requests.IsEmpty);
        }

        async Task<App> ReplicaAsync(string kind, int port)
        {
            string listen = $"{(kind == Sidecar ? "Sidecar:Listen" : "urls")}={Local}:{port}";
            App replica = await StartAsync(kind, "billing", [.. Deployment.Serving("billing"), listen, .. trust]);
            replica.Handler = async (work, http) =>
            {
                await work.CountAsync();
                await http.Response.WriteAsync($"{port}");
            };
            return replica;
        }
    }

    /// <summary>The victim is the younger transaction. It waits in the service, or in the caller.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_deadlock_across_services_ends_and_both_transactions_commit(bool victimCallsLast)
    {
        App billing = await StartAsync(Sidecar, "billing", Deployment.Serving("billing"));
        App shop = await StartAsync(Sidecar, "shop", Deployment.Calling(billing));
        billing.Handler = (work, _) => work.CountAsync();
        Func<Work, Task> local = work => work.CountAsync(), remote = work => work.CallAsync("billing/count");

        await (victimCallsLast ? CollideAsync(shop, remote, local) : CollideAsync(shop, local, remote));

        Assert.Equal(("2", "2"), (await shop.CounterAsync(), await billing.CounterAsync()));
    }

    [Fact]
    public async Task A_deadlock_across_two_servers_ends_and_both_transactions_commit()
    {
        App depot = await StartAsync(DotNet, "depot", []);
        SidecarApp shop = await _deployment.StartSidecarAsync(
            "shop", $"Ccr:Databases:stock:Connection={depot.Server.TcpConnectionString("depot")}");

        await CollideAsync(shop, work => work.CountAsync(), work => shop.WorkOf(work.Token, "stock").CountAsync());

        Assert.Equal(("2", "2"), (await shop.CounterAsync(), await depot.CounterAsync()));
    }

    /// <summary>
    /// The handler and the caller go on to use the database and to call after the signal. As in .NET, a service that
    /// stops gets further requests only through another replica.
    /// </summary>
    [Theory]
    [InlineData("shop", "a", 1)]
    [InlineData("billing", "b", 1)]
    [InlineData("billing", "a", 2)]
    public async Task A_clean_stop_finishes_an_open_transaction(string stopped, string inRequest, int replicas)
    {
        await using LoadBalancer nginx = await LoadBalancer.StartAsync(replicas);
        App depot = await StartAsync(DotNet, "depot", Deployment.Serving("depot"));
        SidecarApp shop = null!;
        SidecarProcess sidecar = null!;
        foreach (int port in nginx.Ports)
        {
            SidecarApp billing = await _deployment.StartSidecarAsync(
                "billing",
                [.. Deployment.Serving("billing"), .. Deployment.Calling(depot), $"Sidecar:Listen={Local}:{port}"]);
            billing.Handler = async (work, http) =>
            {
                if (App.IdOf(http) == inRequest)
                {
                    await BeginStopAsync(sidecar = (stopped == "shop" ? shop : billing).Sidecar);
                }

                await InsertAndCallAsync(work, App.IdOf(http), "depot");
            };
        }

        shop = await _deployment.StartSidecarAsync("shop", $"Ccr:Services:billing={nginx.Address}");

        Ending ending = await shop.RunAsync(async work =>
        {
            await InsertAndCallAsync(work, "a", "billing");
            await InsertAndCallAsync(work, "b", "billing");
        });

        ending.AssertCommitted();
        Assert.Equal(0, await sidecar.Process.ExitCodeAsync(Wait.Limit));
        await Assert.AllAsync(_deployment.Apps, async app => Assert.Equal("a b", await app.RowsAsync()));
    }

    [Fact]
    public async Task Without_its_program_a_service_responds_with_502_and_the_caller_retries()
    {
        SidecarApp billing = await _deployment.StartSidecarAsync("billing", Deployment.Serving("billing"));
        App shop = await StartAsync(Sidecar, "shop", Deployment.Calling(billing));
        await billing.StopProgramAsync();

        Ending ending = await shop.RunAsync(work => InsertAndCallAsync(work, "sold", "billing"), retries: 2);

        ending.AssertFailed(attempts: 3);
        using HttpResponseMessage outside = await SidecarApp.Http.GetAsync(billing.Url);
        Assert.Equal((502, ""), ((int)outside.StatusCode, await shop.RowsAsync()));
    }

    [Fact]
    public async Task No_token_reaches_a_log_even_at_the_level_Trace()
    {
        const string Trace = "Logging:LogLevel:Default=Trace";
        SidecarApp billing = await _deployment.StartSidecarAsync("billing", [.. Deployment.Serving("billing"), Trace]);
        SidecarApp shop = await _deployment.StartSidecarAsync("shop", [.. Deployment.Calling(billing), Trace]);
        billing.Handler = async (work, http) =>
        {
            http.Response.Headers[Work.Header] = work.Token;
            await work.ScalarAsync($"SELECT 1 / {App.IdOf(http)}");
        };

        (await shop.RunAsync(work => InsertAndCallAsync(work, "1", "billing"))).AssertCommitted();
        (await shop.RunAsync(work => InsertAndCallAsync(work, "0", "billing"))).AssertFailed();
        (await shop.RunAsync(work => InsertAndCallAsync(work, "1", "nobody"))).AssertFailed();
        (await shop.RunAsync(work => Task.WhenAll(work.CallAsync("billing/1"), work.CallAsync("billing/1"))))
            .AssertFailed();
        Work ended = shop.WorkOf(shop.Tokens.Last());
        Assert.Equal(403, (await ended.SendAsync("POST", "billing/1")).Status);
        await Assert.ThrowsAsync<Npgsql.PostgresException>(ended.Open);

        string logs = string.Concat(await Task.WhenAll(StopAsync(shop), StopAsync(billing)))
            + await File.ReadAllTextAsync(shop.Server.LogFile) + await File.ReadAllTextAsync(billing.Server.LogFile);
        Assert.Contains("dbug", logs, StringComparison.Ordinal);
        Assert.All(
            shop.Tokens.Concat(billing.Tokens), token => Assert.DoesNotContain(token, logs, StringComparison.Ordinal));

        static async Task<string> StopAsync(SidecarApp app)
        {
            app.Sidecar.Process.Signal("TERM");
            return (await app.Sidecar.Process.WaitAsync(Wait.Limit)).Text;
        }
    }

    private static async Task InsertAndCallAsync(Work work, string id, string service)
    {
        await work.InsertAsync(id);
        await work.CallAsync($"{service}/{id}");
    }

    private static Task BeginStopAsync(SidecarProcess sidecar)
    {
        sidecar.Process.Signal("TERM");
        return Until.TrueAsync(
            async () => !(await SidecarApp.Http.GetAsync($"{sidecar.HealthUrl}ready")).IsSuccessStatusCode,
            "the sidecar begins to stop");
    }

    /// <summary>Two transactions take two locks in opposite order. A timeout would end them without a retry.</summary>
    private static async Task CollideAsync(App app, Func<Work, Task> one, Func<Work, Task> other)
    {
        TaskCompletionSource olderLocks = new(), youngerLocks = new();
        Task<Ending> older = RunAsync(one, olderLocks, other);
        await olderLocks.Task.WaitAsync(Wait.Limit);
        Task<Ending> younger = RunAsync(other, youngerLocks, one);

        (await older).AssertCommitted();
        (await younger).AssertCommitted(attempts: 2);

        Task<Ending> RunAsync(Func<Work, Task> first, TaskCompletionSource locks, Func<Work, Task> second) =>
            app.RunAsync(
                async work =>
                {
                    await first(work);
                    locks.TrySetResult();
                    await youngerLocks.Task.WaitAsync(Wait.Limit);
                    await second(work);
                },
                timeoutMs: 20_000);
    }

    private async Task<App> StartAsync(string kind, string name, string[] settings) => kind == Sidecar
        ? await _deployment.StartSidecarAsync(name, settings)
        : await _deployment.StartDotNetAsync(name, settings);

    /// <summary>The settings for a new self-signed certificate that names all applications.</summary>
    private string[] Certificate(string secret)
    {
        string directory = _certificates.CreateSubdirectory(secret).FullName;
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"O={secret}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        Array.ForEach(["shop", "billing", "depot"], names.AddDnsName);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate =
            request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(100));
        File.WriteAllText(Path.Combine(directory, "tls.crt"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory, "tls.key"), key.ExportECPrivateKeyPem());
        return [$"Ccr:CertificateDirectory={directory}", "Ccr:Listen=localhost:0"];
    }
}
