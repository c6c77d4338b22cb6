using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Sessions;

/// <summary>An ordinary session follows the sidecar's connection string, or is rejected with the reason.</summary>
public sealed class LoginTests
{
    /// <summary>Each user is named after the only way in which the server accepts it.</summary>
    private const string Access = """
        local all all trust
        host all ccr 127.0.0.1/32 trust
        hostssl all encrypted 127.0.0.1/32 trust
        hostnossl all unencrypted 127.0.0.1/32 trust
        host all clear 127.0.0.1/32 password
        host all scram 127.0.0.1/32 scram-sha-256
        """;

    [Theory]
    [InlineData("[::1]:5433", "::1", 5433)]
    [InlineData("::1", "::1", 5432)]
    [InlineData("[::1]", "::1", 5432)]
    [InlineData("db:5433", "db", 5433)]
    public void A_host_may_have_its_own_port(string host, string name, int port) =>
        Assert.Equal(new DnsEndPoint(name, port), ServerAddress.EndPointOf(host, 5432));

    /// <summary>A login is expected to be accepted (Z), to get a challenge (R), or to fail with a text.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task The_settings_of_the_connection_string_apply()
    {
        (string Settings, string User, string Expected)[] logins =
        [
            ("SSL Mode=Allow", "encrypted", "Z"), ("SSL Mode=Allow", "unencrypted", "Z"),
            ("SSL Mode=Prefer", "encrypted", "Z"), ("SSL Mode=Prefer", "unencrypted", "Z"),
            ("SSL Mode=Require", "unencrypted", "no pg_hba.conf entry"),
            ("SSL Mode=Disable", "encrypted", "no pg_hba.conf entry"),
            ("Require Auth=ScramSHA256", "scram", "R"), ("Require Auth=ScramSHA256", "clear", "'Password'"),
            ("Require Auth=ScramSHA256", "ccr", "'None'"), ("Require Auth=!Password,!MD5", "clear", "Require Auth"),
            ("Require Auth=!Password", "ccr", "Z"), ("Channel Binding=Require", "scram", "Channel Binding"),
            ("GSS Encryption Mode=Require", "scram", "GSS Encryption Mode"),
        ];
        await using PostgreSqlCluster server = await StartAsync();
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "strict",
            [
                $"Ccr:Databases:main:Connection={server.TcpConnectionString()}",
                .. logins.SelectMany((one, index) => (string[])
                [
                    $"Sidecar:Replicas:d{index}:Primary=main",
                    $"Sidecar:Replicas:d{index}:Connection=Host=127.0.0.1:{server.Port};{one.Settings}",
                ]),
            ]);

        foreach ((int index, (string settings, string user, string expected)) in logins.Index())
        {
            using RawDriver driver = await RawDriver.OpenAsync(
                sidecar.PostgreSqlPort, Startup($"user\0{user}\0database\0d{index}\0"), expected == "R" ? 'R' : 'Z');

            (char type, string body) = driver.Greeting[^1];
            Assert.True(
                type == 'E' ? expected.Length > 1 && body.Contains(expected) : $"{type}" == expected,
                $"{settings}, {user}: {type} {body}");
        }
    }

    private static async Task<PostgreSqlCluster> StartAsync()
    {
        PostgreSqlCluster server = await PostgreSqlCluster.StartOrdinaryAsync();
        await server.ExecuteAsync(
            "CREATE USER encrypted; CREATE USER unencrypted; CREATE USER clear; CREATE USER scram PASSWORD 'a'");
        await server.ExecuteAsync("ALTER SYSTEM SET ssl = on");
        await server.StopAsync();
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        foreach ((string name, string text) in (ValueTuple<string, string>[])
        [
            ("server.key", key.ExportPkcs8PrivateKeyPem()), ("server.crt", certificate.ExportCertificatePem()),
            ("pg_hba.conf", Access),
        ])
        {
            string file = Path.Combine(server.DataFolder, name);
            await File.WriteAllTextAsync(file, text + "\n");
            await new TestCommand("chmod", "600", file).RunAsync();
            await Scratch.OwnAsync(file);
        }

        await server.StartAsync();
        return server;
    }
}
