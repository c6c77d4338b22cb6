using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Grpc;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Tests;

/// <summary>Deadlocks across a gRPC service. The calls and the managers' links use TLS.</summary>
[Trait("Category", "Long")]
public sealed class GrpcDeadlockTests(World world, ITestOutputHelper output) : CycleTest(world, output)
{
    private readonly DirectoryInfo _secret = Directory.CreateTempSubdirectory("ccr-deadlocks-");
    private readonly X509Certificate2 _certificate = MakeCertificate();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _certificate.Dispose();
        _secret.Delete(recursive: true);
    }

    [Fact]
    public async Task A_cycle_of_locks_has_one_victim_and_a_cycle_of_pools_has_none()
    {
        await File.WriteAllTextAsync(Path.Combine(_secret.FullName, "tls.crt"), _certificate.ExportCertificatePem());
        await File.WriteAllTextAsync(
            Path.Combine(_secret.FullName, "tls.key"), _certificate.GetECDsaPrivateKey()!.ExportECPrivateKeyPem());
        string[] tls = [$"--Ccr:CertificateDirectory={_secret.FullName}", "--Ccr:Listen=localhost:0"];
        GrpcService service = new();
        App depot = await DeployAsync(
            "depot", pool: 2, settings: [.. tls, "--urls=https://127.0.0.1:0"], add: builder => Serve(builder, service),
            map: app => app.MapGrpcService<GrpcService>());
        service.Work = async (key, _) =>
        {
            await RunStepAsync(key, depot[0]);
            return key;
        };
        App shop = await DeployAsync("shop", [depot], pool: 2, settings: tls, add: builder =>
            builder.Services.ConfigureHttpClientDefaults(http => http.ConfigurePrimaryHttpMessageHandler(Trusting)));
        using GrpcChannel channel =
            GrpcChannel.ForAddress(depot.Address, new() { HttpHandler = Trusting(), DisposeHttpClient = true });
        CallInvoker client = channel.Intercept(new CcrClientInterceptor("depot"));
        Step Remote(Step step) => _ => client.CallAsync(MethodType.Unary, KeyOf(step));
        (Step local, Step remote) = (Insert(), Remote(Insert()));

        int[] ofLocks = await CollideAsync((shop[0], Remote(Lock()), Lock()), (shop[0], Lock(), Remote(Lock())));
        int[] ofPools = await CollideAsync(
            (shop[0], local, remote), (shop[0], local, remote), (shop[0], remote, local), (shop[0], remote, local));

        Assert.Equal([1, 2], ofLocks);
        Assert.Equal([1, 1, 1, 1], ofPools);
        Assert.Single(Victims);
        Assert.Equal((2, 2), (await CounterAsync(shop), await CounterAsync(depot)));
        await ExpectAsync(1, 4, 4);
    }

    private static X509Certificate2 MakeCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("O=test", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("shop");
        names.AddDnsName("depot");
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(100));
    }

    private void Serve(WebApplicationBuilder builder, GrpcService service)
    {
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.ConfigureEndpointDefaults(endpoint => endpoint.Protocols = HttpProtocols.Http2);
            kestrel.ConfigureHttpsDefaults(https => https.ServerCertificate = _certificate);
        });
        builder.Services.AddSingleton(service).AddSingleton<IServiceMethodProvider<GrpcService>>(service);
        builder.Services.AddGrpc().AddCcrInterceptor();
    }

    private SocketsHttpHandler Trusting() => new()
    {
        SslOptions =
        {
            RemoteCertificateValidationCallback =
                (_, shown, _, _) => shown?.GetCertHashString() == _certificate.GetCertHashString(),
        },
    };
}
