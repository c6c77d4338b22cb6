using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;

namespace Ccr.Clustering.Tests;

/// <summary>The settings, certificates, users and limits with which etcd is reached.</summary>
public sealed class AccessTests(ITestOutputHelper output) : EtcdTest(output)
{
    [Theory]
    [InlineData("Cluster= a:1, b/shop/ ", "http://a:1,http://b:2379 shop 5000")]
    [InlineData(
        "cluster:etcd:0=HTTPS://A:443;Cluster:Etcd:1=https://[::1]", "https://a:443,https://[::1]:2379 default")]
    [InlineData("Cluster:Etcd=a;Cluster:Name=shop;Cluster:LeaseMs=10s", "http://a:2379 shop 10000")]
    [InlineData("Cluster:Name=shop", "has no etcd")]
    [InlineData("Cluster:Etcd:a=db1", "http://db1:2379 default")]
    [InlineData("Cluster=off", "not an etcd URL")]
    [InlineData("Cluster:Etcd=26581", "not an etcd URL")]
    [InlineData("Cluster:Etcd=127.0.0.1 2379", "not an etcd URL")]
    [InlineData("Cluster:Etcd=http//a:1", "not an etcd URL")]
    [InlineData("Cluster:Etcd:Host=127.0.0.1;Cluster:Etcd:Port=1", "takes a list of URLs")]
    [InlineData("Cluster:Etcd:0=a:1;Cluster:Etcd:1:Url=b:1", "takes a list of URLs")]
    [InlineData("Cluster=a/x;Cluster:Name=y", "two names")]
    [InlineData("Cluster=a;Cluster:Nmae=y", "no setting 'Cluster:Nmae'")]
    [InlineData("Cluster=a;Cluster:LeaseMs=5", "use 2s to 10min")]
    [InlineData("Cluster=http://me:secret@a", "cannot have a user")]
    [InlineData("Cluster=ftp://a", "not an etcd URL")]
    [InlineData("Cluster=a;Cluster:CaFile=missing.crt", "does not exist")]
    [InlineData("Cluster=a;Cluster:TakeoverPorts=9-1", "must be a range")]
    public void Settings_are_read_as_typed_or_rejected_with_the_cause(string settings, string expected)
    {
        IConfiguration all = new ConfigurationBuilder().AddCommandLine(settings.Split(';')).Build();
        ClusterOptions? read = null;

        Exception? wrong = Record.Exception(() => read = ClusterOptions.Read(all.GetSection("Cluster"))!.Check());

        Assert.Contains(expected, wrong?.Message ?? $"{string.Join(',', read!.Etcd)} {read.Name} {read.LeaseMs}");
    }

    [Theory]
    [InlineData("Nmae=y", "There is no setting 'Ccr:Cluster:Nmae': did you mean Name?")]
    [InlineData("User=me", "Set both Ccr:Cluster:User and Ccr:Cluster:Password")]
    [InlineData("CaFile=Cluster:ca", "The cluster's file 'Cluster:ca' does not exist")]
    public void A_message_names_a_setting_by_its_whole_path(string setting, string expected)
    {
        IConfigurationSection section = new ConfigurationBuilder()
            .AddCommandLine(["Ccr:Cluster:Etcd=a:1", $"Ccr:Cluster:{setting}"]).Build().GetSection("Ccr:Cluster");

        Exception wrong = Assert.Throws<ArgumentException>(() => ClusterOptions.Read(section)!.Check(section.Path));

        Assert.StartsWith(expected, wrong.Message);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_rejected_certificate_is_named_and_a_flush_waits_for_a_new_one()
    {
        NewEtcd().Scheme = "https";
        (string good, string bad, string own) = (Certificate("good"), Certificate("bad"), Certificate("own"));
        Etcd.Flags =
            [.. Etcd.Flags, "--client-cert-auth", $"--trusted-ca-file={good}.crt"];
        Etcd.Flags = [.. Etcd.Flags, "--cert-file", good, "--key-file", good];
        await Etcd.StartAsync();
        ClusterOptions With(string authority, string? client) =>
            new() { Etcd = [Etcd.Urls], CaFile = authority, CertificateFile = client };
        await RejectedAsync(With(bad, good), "has a certificate that is not trusted");
        await RejectedAsync(With(good, null), "rejects our certificate");

        File.Copy(good, own, overwrite: true);
        ClusterSlot tokyo = await ClaimAsync(Store("tokyo", With(good, own)).Start());
        File.Copy(bad, own, overwrite: true);
        Etcd.Kill(0);
        Task flush = CommitAsync(tokyo, 1);
        await Etcd.StartAsync();
        await LoggedAsync("rejects our certificate");
        File.Copy(good, own, overwrite: true);

        await flush;
        Assert.Equal(1, Assert.Single(await SurvivorsAsync(tokyo, With(good, good))));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_user_needs_only_the_prefix_and_logs_in_again_after_a_restart()
    {
        await NewEtcd(1, "--bcrypt-cost=4").StartAsync();
        string[] setup =
        [
            "user add root:r", "user grant-role root root", "user add shop:s", "role add shop",
            "role grant-permission shop --prefix readwrite /ccr/shop/", "user grant-role shop shop", "auth enable",
        ];
        Array.ForEach(setup, command => Etcd.Ctl(command.Split(' ')));
        ClusterOptions With(string name, string password) =>
            new() { Etcd = [Etcd.Urls], Name = name, User = "shop", Password = password };
        await RejectedAsync(Options(), "rejects the login");
        await RejectedAsync(With("shop", "wrong"), "rejects the login");
        await RejectedAsync(With("other", "s"), "denies the permission");

        ClusterSlot tokyo = await ClaimAsync(Store("tokyo", With("shop", "s")));
        Etcd.Kill(0);
        await Etcd.StartAsync();
        await CommitAsync(tokyo, 1);

        Assert.Equal(1, Assert.Single(await SurvivorsAsync(tokyo, With("shop", "s"))));
    }

    [Fact]
    public async Task Too_few_operations_are_found_before_anything_is_decided()
    {
        await NewEtcd(1, "--max-txn-ops=4").StartAsync();

        await RejectedAsync(Options(), "Raise its --max-txn-ops");
    }

    private async Task RejectedAsync(ClusterOptions options, string message)
    {
        ClusterStore store = Store("tokyo", options);
        EtcdException failure = await EventuallyAsync(() => Assert.Throws<EtcdException>(store.TryClaimName) is var e
            && e.Error == EtcdError.Rejected ? e : throw e);
        Assert.Contains(message, failure.Message);
    }

    /// <summary>A file with a self-signed certificate and its key.</summary>
    private string Certificate(string name)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 made = request.CreateSelfSigned(DateTime.UtcNow.AddDays(-1), DateTime.UtcNow.AddDays(1));
        string file = Path.Combine(Etcd.Folder, name);
        File.WriteAllText(file + ".crt", made.ExportCertificatePem());
        File.WriteAllText(file, $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        return file;
    }
}
