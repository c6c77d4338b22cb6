using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Ccr.Artemis.Groups.Doors;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>Each command gets namespaces with a host name and a hosts file, as if it ran on another machine.</summary>
[Trait("Category", "Long")]
[Needs("root")]
public sealed class HostNameTests
{
    [Fact]
    public async Task A_group_keeps_its_host_name_on_other_machines()
    {
        await using Doored doored = new();
        MoveTo(doored, "tokyo");
        await doored.StartAsync();
        foreach (string machine in (string[])["osaka", "kyoto"])
        {
            Assert.Equal("tokyo 127.0.0.1", await doored.AskAsync("name"));
            await doored.KillAsync();
            MoveTo(doored, machine);
            await doored.RestartAsync();
        }

        Assert.Equal("tokyo 127.0.0.1", await doored.AskAsync("name"));
    }

    [Fact]
    public async Task Https_calls_reach_two_hosts_with_one_port_by_their_real_names()
    {
        await using Doored doored = new();
        using X509Certificate2 certificate = CertificateFor("pay.test", "mail.test");
        doored.Work.Write("trusted", certificate.ExportCertificatePem());
        int port = KeptPort.Take();
        using TcpListener pay = new(IPAddress.Parse("127.0.0.2"), port), mail = new(IPAddress.Parse("127.0.0.3"), port);
        pay.Start();
        mail.Start();
        MoveTo(doored, "tokyo");
        await doored.StartAsync("--door", $"p:81=pay.test:{port}", "--door", $"p:82=mail.test:{port}");

        await CallAsync(pay, "pay.test");
        await doored.KillAsync();
        await doored.RestartAsync();
        await CallAsync(mail, "mail.test");
        await CallAsync(pay, "pay.test");

        // The program itself listens on port 80 of 127.0.0.1.
        Assert.Equal("ConnectionRefusedError", await doored.AskAsync("fetch https://pay.test:80/"));

        async Task CallAsync(TcpListener server, string host)
        {
            Task<string> asked = doored.AskAsync($"fetch https://{host}:{port}/");
            await Task.WhenAny(asked, RespondAsync(server, certificate));
            Assert.Equal(host, await asked);
        }
    }

    private static void MoveTo(Doored doored, string machine)
    {
        doored.Work.Write(machine, $"127.0.0.1 localhost {machine}\n127.0.0.2 pay.test\n127.0.0.3 mail.test\n");
        doored.Wrapper =
        [
            "unshare", "--uts", "--mount", "sh", "-ec",
            $"echo {machine} > /proc/sys/kernel/hostname; mount --bind \"$0\" /etc/hosts; exec \"$@\"",
            Path.Combine(doored.Work.Folder, machine),
        ];
    }

    private static X509Certificate2 CertificateFor(params string[] hosts)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={hosts[0]}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        Array.ForEach(hosts, names.AddDnsName);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddHours(1));
    }

    /// <summary>Responds to one request with the name that the client has asked for.</summary>
    private static async Task RespondAsync(TcpListener server, X509Certificate2 certificate)
    {
        await using SslStream tls = new(new NetworkStream(await server.AcceptSocketAsync(), ownsSocket: true));
        await tls.AuthenticateAsServerAsync(certificate);
        using StreamReader request = new(tls);
        while (await request.ReadLineAsync() is { Length: > 0 })
        {
            // The headers do not matter.
        }

        string host = tls.TargetHostName;
        await tls.WriteAsync(
            Encoding.ASCII.GetBytes($"HTTP/1.0 200 OK\r\nContent-Length: {host.Length}\r\n\r\n{host}"));
    }
}
