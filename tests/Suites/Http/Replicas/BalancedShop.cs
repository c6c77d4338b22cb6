using System.Collections.Concurrent;
using System.Data.Common;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Databases.Testing;
using Ccr.Demo;
using Ccr.Grpc;
using Dapper;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>
/// The application "shop" and its service "depot", with default settings. Each has two replicas behind HAProxy, and a
/// database server of its own. An order inserts its number into both databases.
/// </summary>
/// <param name="isGrpc">The call is gRPC over TLS, and the managers have a certificate too.</param>
/// <param name="isMariaDb">The servers are MariaDB, and not PostgreSQL.</param>
internal sealed class BalancedShop(bool isGrpc, bool isMariaDb) : IAsyncDisposable
{
    private readonly DirectoryInfo _secret = Directory.CreateTempSubdirectory("ccr-certificates-");
    private readonly X509Certificate2 _certificate = MakeCertificate();
    private readonly ConcurrentStack<IAsyncDisposable> _parts = [];
    private readonly ConcurrentDictionary<int, WebApplication> _replicas = [];
    private readonly ConcurrentDictionary<int, bool> _orders = [];
    private readonly HttpClient _customers = new() { Timeout = TimeSpan.FromMinutes(3) };
    private Application _shop = null!, _depot = null!;
    private int _lastOrder, _attempts;

    public LogRecorder Log { get; } = new(LogLevel.Warning);

    /// <summary>While it is set, the service takes 3 s, and its callers wait for 1 s.</summary>
    public bool IsSlow { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public int Orders => _orders.Count;

    public int Attempts => Volatile.Read(ref _attempts);

    public async Task StartAsync()
    {
        string pem = _certificate.ExportCertificatePem();
        string key = _certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();
        await File.WriteAllTextAsync(Path.Combine(_secret.FullName, "tls.crt"), pem);
        await File.WriteAllTextAsync(Path.Combine(_secret.FullName, "tls.key"), key);
        (_shop, _depot) = (await NewAsync("shop", null), await NewAsync("depot", isGrpc ? $"{pem}\n{key}\n" : null));
        foreach (Application application in (Application[])[_depot, _shop])
        {
            await Task.WhenAll(application.Balancer.Ports.Take(2).Select(port => AddReplicaAsync(application, port)));
        }
    }

    /// <summary>Returns the error, or null.</summary>
    public async Task<string?> OrderAsync()
    {
        int order = Interlocked.Increment(ref _lastOrder);
        using StringContent body = new(""); // HttpClient resends a request without content
        using HttpResponseMessage response =
            await _customers.PostAsync(new Uri(_shop.Balancer.Address, $"orders/{order}"), body);
        return (_orders[order] = response.IsSuccessStatusCode)
            ? null
            : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    /// <summary>Replaces each replica: the new one starts, and then the old one loses its route.</summary>
    public async Task RestartAsync()
    {
        foreach (Application application in (Application[])[_depot, _shop])
        {
            foreach (int old in (int[])[0, 1])
            {
                IReadOnlyList<int> ports = application.Balancer.Ports;
                await AddReplicaAsync(application, ports[old + 2]);
                await application.Balancer.RouteAsync(ports[old], isRouted: false);
                await Task.Delay(TimeSpan.FromSeconds(1));
                await StopReplicaAsync(ports[old]);
            }
        }
    }

    /// <summary>Both databases have exactly the orders that have succeeded.</summary>
    public async Task AssertWholeAsync()
    {
        string expected = $"{_orders.Count(one => one.Value)} {_orders.Sum(one => one.Value ? (long)one.Key : 0)}";
        foreach (Application application in (Application[])[_shop, _depot])
        {
            Assert.Equal(expected, await application.Ask("SELECT concat(count(*), ' ', sum(id)) FROM t"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _customers.Dispose();
        await Task.WhenAll(_replicas.Keys.Select(StopReplicaAsync));
        foreach (IAsyncDisposable part in _parts)
        {
            await part.DisposeAsync();
        }

        _certificate.Dispose();
        _secret.Delete(recursive: true);
    }

    private static X509Certificate2 MakeCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("O=example", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("shop");
        names.AddDnsName("depot");
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(100));
    }

    private static async Task InsertAsync(CcrRuntime ccr, int order, CancellationToken cancel)
    {
        DbConnection own = await ccr.OpenAsync("own", cancel);
        await own.ExecuteAsync("INSERT INTO t VALUES (@order)", new { order });
    }

    /// <summary>The server has room for the default pools of three replicas.</summary>
    private async Task<Application> NewAsync(string name, string? pem)
    {
        const string table = "CREATE TABLE t (id int PRIMARY KEY)";
        HaProxy balancer = Keep(await HaProxy.StartAsync(4, pem));
        if (isMariaDb)
        {
            MariaDbInstance maria = Keep(await MariaDbInstance.StartNewAsync("max-connections=500"));
            await maria.ExecuteAsync(table);
            return new(name, balancer, maria.ConnectionString(), sql => maria.ScalarAsync(sql));
        }

        PostgreSqlCluster postgres =
            Keep(await PostgreSqlCluster.StartNewAsync("max_connections=500", "max_prepared_transactions=500"));
        await postgres.ExecuteAsync(table);
        return new(name, balancer, postgres.ConnectionString(), sql => postgres.ScalarAsync(sql));
    }

    private T Keep<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Push(part);
        return part;
    }

    private async Task AddReplicaAsync(Application application, int port)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
        [
            $"--Ccr:Application={application.Name}", $"--ConnectionStrings:own={application.Connection}",
            application == _shop ? $"--Ccr:Services:depot={_depot.Balancer.Address}" : "--Ccr:ServeAs=depot",
            .. isGrpc ? [$"--Ccr:CertificateDirectory={_secret.FullName}", "--Ccr:Listen=localhost:0"] : (string[])[],
        ]);
        builder.Logging.ClearProviders().AddProvider(Log);
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, port, to => _ = isGrpc && application == _depot ? to.UseHttps(_certificate) : to));
        builder.Services.AddCcr(ccr => _ = isMariaDb ? ccr.AddMariaDb("own") : ccr.AddPostgreSql("own"));
        WebApplication app = _replicas[port] = application == _shop ? BuildShop(builder) : BuildDepot(builder);
        await app.StartAsync();
        await application.Balancer.RouteAsync(port, isRouted: true);
    }

    private async Task StopReplicaAsync(int port)
    {
        _replicas.Remove(port, out WebApplication? app);
        await app!.StopAsync();
        await app.DisposeAsync();
    }

    private WebApplication BuildShop(WebApplicationBuilder builder)
    {
        builder.Services.AddHttpClient("ccr-discovery").ConfigurePrimaryHttpMessageHandler(Trusting);
        builder.Services.AddSingleton(_ => GrpcChannel.ForAddress(
            _depot.Balancer.Address, new() { HttpHandler = Trusting(), DisposeHttpClient = true }));
        WebApplication app = builder.Build();
        app.MapPost("/orders/{order:int}", async (int order, CcrRuntime ccr) =>
            await Record.ExceptionAsync(() => ccr.RunAsync(async cancel =>
            {
                Interlocked.Increment(ref _attempts);
                await InsertAsync(ccr, order, cancel);
                await CallAsync(app.Services, order, cancel);
            })) is { } error ? Results.Text(error.Message, statusCode: 500) : Results.Ok());
        return app;
    }

    private async Task CallAsync(IServiceProvider services, int order, CancellationToken cancel)
    {
        if (isGrpc)
        {
            await services.GetRequiredService<GrpcChannel>().Intercept(new CcrClientInterceptor("depot")).CallAsync(
                MethodType.Unary, $"{order}", new(null, IsSlow ? DateTime.UtcNow.AddSeconds(1) : null, cancel));
            return;
        }

        using HttpClient client = services.GetRequiredService<IHttpClientFactory>().CreateClient();
        client.Timeout = IsSlow ? TimeSpan.FromSeconds(1) : client.Timeout;
        using HttpResponseMessage response =
            await client.PostAsync(new Uri(_depot.Balancer.Address, $"add/{order}"), null, cancel);
        response.EnsureSuccessStatusCode();
    }

    private WebApplication BuildDepot(WebApplicationBuilder builder)
    {
        GrpcService words = new();
        builder.Services.AddSingleton(words).AddSingleton<IServiceMethodProvider<GrpcService>>(words);
        builder.Services.AddGrpc().AddCcrInterceptor();
        WebApplication app = builder.Build();
        CcrRuntime ccr = app.Services.GetRequiredService<CcrRuntime>();
        Task AddAsync(int order) => ccr.RunAsync(async cancel =>
        {
            await Task.Delay(TimeSpan.FromSeconds(IsSlow ? 3 : 0), cancel);
            await InsertAsync(ccr, order, cancel);
        });
        words.Work = async (word, _) =>
        {
            await AddAsync(int.Parse(word, System.Globalization.CultureInfo.InvariantCulture));
            return word;
        };
        app.MapGrpcService<GrpcService>();
        app.MapPost("/add/{order:int}", AddAsync);
        return app;
    }

    private SocketsHttpHandler Trusting() => new()
    {
        EnableMultipleHttp2Connections = true,
        SslOptions =
        {
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { _certificate },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        },
    };

    private sealed record Application(string Name, HaProxy Balancer, string Connection, Func<string, Task<string>> Ask);
}
