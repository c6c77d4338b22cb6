using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Ccr.Protocol.Names;
using Ccr.Services.Endpoints;

namespace Ccr.Monitoring.Tests;

/// <summary>A node's HTTP port. The node has certificates, and a peer that never responds.</summary>
public sealed class EndpointTests(EndpointTests.Fixture fixture) : IClassFixture<EndpointTests.Fixture>
{
    private readonly TestNode _node = fixture.Node;

    [Theory]
    [InlineData("GET /healthz HTTP/1.0\n\n", 200)]
    [InlineData("GET /readyz?verbose HTTP/1.1\r\nHost: anything.invalid\r\n\r\n", 200)]
    [InlineData("GET / HTTP/1.1\r\nhost: LOCALHOST:1\r\n\r\n", 200)]
    [InlineData("GET / HTTP/1.1\r\nHost: [::1]:1\r\n\r\n", 200)]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost.invalid\r\n\r\n", 421)]
    [InlineData("GET /api/state HTTP/1.1\r\nHost: other.invalid\r\n\r\n", 421)]
    [InlineData("GET /metrics HTTP/1.1\r\nHost: other.invalid\r\n\r\n", 421)]
    [InlineData("GET /api/state HTTP/1.0\r\n\r\n", 421)]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost\r\nHost: other.invalid\r\n\r\n", 400)]
    [InlineData("GET /../tls/node.key HTTP/1.1\r\nHost: localhost\r\n\r\n", 404)]
    [InlineData("GET /api/trace?id=%zz HTTP/1.1\r\nHost: localhost\r\n\r\n", 400)]
    [InlineData("POST /api/state HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{}", 405)]
    [InlineData("\r\n\r\n", 400)]
    [InlineData("PRI * HTTP/2.0\r\n\r\n", 400)]
    public async Task A_request_gets_its_status(string request, int status) =>
        Assert.StartsWith($"HTTP/1.1 {status} ", await SendAsync(Connect(), request));

    [Fact]
    public async Task A_probe_gives_only_a_status_and_HEAD_gives_no_body()
    {
        Assert.Equal(["ok\n", "ok\n"], [await _node.GetAsync("healthz"), await _node.GetAsync("readyz")]);
        Assert.EndsWith("\r\n\r\n", await SendAsync(Connect(), "HEAD /healthz HTTP/1.0\r\n\r\n"));
        Assert.Equal(_node.Url + "\n", await File.ReadAllTextAsync(Path.Combine(_node.Layout.Root, "http.address")));
    }

    [Fact]
    public async Task Oversized_requests_and_silent_clients_do_not_fail_a_probe()
    {
        Socket[] silent = [.. Enumerable.Range(0, HttpServer.ConnectionsMax + 10).Select(_ => Connect())];

        Assert.StartsWith("HTTP/1.1 431 ", await SendAsync(Connect(), $"GET /{new string('a', 100_000)}"));
        Assert.Equal("ok\n", await _node.GetAsync("readyz"));
        Assert.True(silent[0].Poll(Wait.Limit, SelectMode.SelectRead));
        Array.ForEach(silent, socket => socket.Dispose());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_commit_appears_in_the_metrics_the_plots_and_a_chart()
    {
        await _node.GetAsync("api/activity");
        string id = await _node.CommitAsync("tokyo");

        Assert.Contains(
            """ccr_transaction_duration_seconds_count{ccr_node="tokyo",ccr_role="root",ccr_outcome="committed"} 1""",
            await _node.GetAsync("metrics"));
        await Eventually.PassesAsync(async () =>
        {
            JsonNode latest = (await _node.JsonAsync("api/activity"))["latest"]![0]!;
            Assert.Equal(id, (string?)latest["id"]);
            Assert.InRange((double)latest["ms"]!, 0.01, Eventually.Limit.TotalMilliseconds);
        });
        Assert.Equal(
            """["client","tokyo.files","manager tokyo"]""",
            (await _node.JsonAsync($"api/trace?id={id}"))["lifelines"]!.ToJsonString());
    }

    [Theory]
    [InlineData("/readyz", "200")]
    [InlineData("/metrics", "403 .*Access:Look")]
    [InlineData("/api/state", "403 .*Access:Look")]
    [Needs(Prerequisites.Root)]
    public async Task Another_user_gets_only_the_probes(string path, string response)
    {
        Connect().Dispose(); // loads the code while this thread is root
        Assert.Matches(
            $"(?s)^HTTP/1.1 {response}",
            await SendAsync(AnotherUser.Do(Connect), $"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    }

    [Fact]
    [Needs(Prerequisites.Root + " curl setpriv")]
    public async Task A_user_with_the_right_to_look_gets_the_metrics() => Assert.Contains(
        "ccr_problems{",
        await Tool.SucceedsAsync(
            ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "curl", "-q", "--noproxy", "*",
                _node.Url + "metrics"]));

    [Fact]
    public async Task Over_TLS_only_a_certificate_in_the_file_of_monitors_gets_more_than_the_probes()
    {
        string monitors = Path.Combine(_node.Layout.Tls.Root, HttpTls.MonitorsFile);
        using X509Certificate2 trusted = Certificate(days: 1), other = Certificate(days: 1), expired = Certificate(-1);
        Assert.Equal(403, await OverTlsAsync("metrics", trusted));

        await File.WriteAllLinesAsync(monitors, [expired.ExportCertificatePem(), trusted.ExportCertificatePem()]);

        Assert.Equal(200, await OverTlsAsync("metrics", trusted));
        Assert.Equal(200, await OverTlsAsync("api/state", trusted));
        Assert.Equal(200, await OverTlsAsync("healthz", null));
        foreach (X509Certificate2? refused in new[] { null, other, expired })
        {
            Assert.Equal(403, await OverTlsAsync("metrics", refused));
        }

        await File.WriteAllTextAsync(monitors, "");
        Assert.Equal(403, await OverTlsAsync("", trusted));
    }

    [Fact]
    public async Task The_watchdog_is_pinged_repeatedly()
    {
        byte[] message = new byte[100];
        for (int pings = 0; pings < 2;)
        {
            int length = await fixture.Systemd.ReceiveAsync(message, Wait.Token());
            pings += message.AsSpan(0, length).SequenceEqual("WATCHDOG=1"u8) ? 1 : 0;
        }

        Assert.False(_node.Process.HasExited);
    }

    private static X509Certificate2 Certificate(int days)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest($"CN=monitor{days}", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(days));
    }

    private static async Task<string> SendAsync(Socket socket, string request)
    {
        using StreamReader response = new(new NetworkStream(socket, ownsSocket: true));
        await response.BaseStream.WriteAsync(Encoding.ASCII.GetBytes(request));
        return await response.ReadToEndAsync(Wait.Token());
    }

    private Socket Connect()
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Loopback, _node.HttpPort);
        return socket;
    }

    private async Task<int> OverTlsAsync(string path, X509Certificate2? certificate)
    {
        using SocketsHttpHandler handler = new() { UseProxy = false };
        handler.SslOptions.ClientCertificates = certificate is null ? [] : [certificate];
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(_node.Layout.Tls.NodeCertificate);
        using HttpClient client = new(handler);
        using HttpResponseMessage response = await client.GetAsync($"https://127.0.0.1:{_node.HttpPort}/{path}");
        return (int)response.StatusCode;
    }

    public sealed class Fixture : IAsyncLifetime
    {
        internal TestNode Node { get; } = new(
            "tokyo",
            [
                "--peer", $"osaka=127.0.0.1:{Demo.KeptPort.Take()}",
                .. Environment.IsPrivilegedProcess ? ["--access", "group=65534"] : Array.Empty<string>(),
            ]);

        internal Socket Systemd { get; } = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);

        public async ValueTask InitializeAsync()
        {
            Node.Layout.Tls.Create(NodeName.Parse("tokyo"), null, DateTimeOffset.UtcNow);
            string notify = Path.Combine(Node.Layout.Root, "notify");
            Systemd.Bind(new UnixDomainSocketEndPoint(notify));
            await Node.StartAsync(null, "env", $"NOTIFY_SOCKET={notify}", "WATCHDOG_USEC=2000000");
        }

        public ValueTask DisposeAsync()
        {
            Systemd.Dispose();
            Node.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
