using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Options;

namespace Ccr.Http.Tests;

/// <summary>Trust that belongs to an application (SEM-23). Everything listens on the loopback.</summary>
[Trait("Category", "Integration")]
public sealed class CertificateTests(World world, ITestOutputHelper output)
    : ReplicaServiceTest(world, output)
{
    private const string Authority = "authority", Untrusted = "is not trusted by ca.crt";

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("ccr-certificates-");
    private readonly X509Certificate2 _authority = Make(null, Authority);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _authority.Dispose();
        _root.Delete(recursive: true);
    }

    [Fact]
    public async Task Replicas_with_certificates_of_one_authority_work_until_it_is_replaced()
    {
        LoadBalancer nginx = Keep(await LoadBalancer.StartAsync(2));
        string depot = Mount("depot", _authority, "depot"), shop = Mount("shop", _authority, "shop");
        await Task.WhenAll(nginx.Ports.Select(port => StartServiceAsync(port, Using(depot))));
        WebApplication caller = await StartCallerAsync(nginx.Address, Using(shop));
        await SellAsync(caller, nginx.Address, requests: 2);

        using X509Certificate2 next = Make(null, Authority);
        Mount("depot", next, "depot");
        await Until.TrueAsync(() => IsUntrustedAsync(caller), "both replicas have closed their links", 90_000);
        await RejectedAsync(caller, nginx.Address, Untrusted);

        Mount("shop", next, "shop");
        await SellAfterAsync(caller, nginx.Address, Untrusted, requests: 2);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task One_certificate_without_an_authority_trusts_only_itself()
    {
        string both = Mount("both", null, "shop", "depot");
        WebApplication service = await StartServiceAsync(settings: Using(both));
        Uri address = new(service.Urls.First());

        WebApplication other = await StartCallerAsync(address, Using(Mount("other", null, "shop", "depot")));
        await RejectedAsync(other, address, "is not trusted");
        await RejectedAsync(await StartCallerAsync(address), address, "UseCertificate");
        await SellAsync(await StartCallerAsync(address, Using(both)), address);
    }

    [Fact]
    public async Task A_certificate_that_does_not_name_the_application_fails_the_start()
    {
        Exception? failure = await Record.ExceptionAsync(
            () => StartServiceAsync(settings: Using(Mount("shop", _authority, "shop", "depot.staging"))));

        Assert.Contains("'depot' as a DNS name", Assert.IsType<OptionsValidationException>(failure).Message);
    }

    [Fact]
    public async Task A_certificate_speaks_only_for_the_application_that_it_names()
    {
        WebApplication service = await StartServiceAsync(settings: Using(Mount("depot", _authority, "depot")));
        using HttpClient plain = new() { DefaultRequestHeaders = { { "ccr-discovery", "depot" } } };
        string[] found = [];
        await Until.TrueAsync(
            async () => (found = (await (await plain.PostAsync(new Uri(service.Urls.First()), null))
                .Content.ReadAsStringAsync()).Split(' ')).Length == 3,
            "the service introduces itself", 60_000);
        NodeCredentials blog = NodeCredentials.Of(new ApplicationCertificate(Mount("blog", _authority, "blog")));
        Task<Carrier> CallAsync(string node) =>
            FrameDialer.ConnectToNodeAsync($"tcp:{found[2]}", NodeName.Parse(node), blog, default);

        Assert.Contains("does not name", (await Assert.ThrowsAsync<IOException>(() => CallAsync("shop-r1"))).Message);

        await using FramedConnection link = FramedConnection.Start(await CallAsync(found[1]), new Silent());
        link.Send<Protocol.Messages.LinkMessage>(new Protocol.Messages.LinkHello(
            1, new ManagerIdentity(NodeName.Parse("shop-r1"), new LogIdentity(1), 1), 1, "127.0.0.1:1", ""));
        link.Flush();
        await link.Ended.WaitAsync(TimeSpan.FromMinutes(1));
        await Until.TrueAsync(
            () => Log.Messages.Any(line => line.Contains("shop-r1", StringComparison.Ordinal)
                && line.Contains("certificate of blog", StringComparison.Ordinal)),
            "the service says why", 60_000);
    }

    /// <summary>Begins a branch without any work. Each replica notices new files at its own time.</summary>
    private static async Task<bool> IsUntrustedAsync(WebApplication caller)
    {
        await using AtomicAction action = await CcrOf(caller).BeginAsync();
        return await Record.ExceptionAsync(() => action.TransOpenSubAsync("depot")) is { } error
            && Assert.IsType<CcrRefusedException>(error).Message.Contains(Untrusted, StringComparison.Ordinal);
    }

    private static string[] Using(string directory) =>
        [$"--Ccr:CertificateDirectory={directory}", "--Ccr:Listen=localhost:0"];

    /// <summary>As cert-manager makes them, it has DNS names and no common name.</summary>
    private static X509Certificate2 Make(X509Certificate2? issuer, params string[] names)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"O={Guid.NewGuid():N}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder alternative = new();
        Array.ForEach(names, alternative.AddDnsName);
        request.CertificateExtensions.Add(alternative.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(names is [Authority], false, 0, true));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (issuer is null)
        {
            return request.CreateSelfSigned(now.AddDays(-2), now.AddDays(100));
        }

        using X509Certificate2 issued =
            request.Create(issuer, issuer.NotBefore, issuer.NotAfter, RandomNumberGenerator.GetBytes(16));
        return issued.CopyWithPrivateKey(key);
    }

    /// <summary>Writes the files of a TLS secret, in the place of earlier ones.</summary>
    private string Mount(string secret, X509Certificate2? authority, params string[] names)
    {
        string directory = _root.CreateSubdirectory(secret).FullName;
        using X509Certificate2? intermediate = authority is null ? null : Make(authority, Authority);
        using X509Certificate2 own = Make(intermediate, names);
        Write("tls.crt", $"{own.ExportCertificatePem()}\n{intermediate?.ExportCertificatePem()}");
        Write("tls.key", own.GetECDsaPrivateKey()!.ExportECPrivateKeyPem());
        Write("ca.crt", authority?.ExportCertificatePem() ?? "");
        return directory;

        void Write(string file, string text)
        {
            File.WriteAllText(Path.Combine(directory, "new"), text);
            File.Move(Path.Combine(directory, "new"), Path.Combine(directory, file), overwrite: true);
        }
    }

    private sealed class Silent : IFrameSink
    {
        public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
        {
        }

        public void OnClosed(FramedConnection connection, string reason)
        {
        }
    }
}
