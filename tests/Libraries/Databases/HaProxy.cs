using System.Net.Sockets;
using System.Text;
using Ccr.Demo;

namespace Ccr.Databases.Testing;

/// <summary>HAProxy in front of the ports of replicas, in round robin. At first it routes to none.</summary>
public sealed class HaProxy : IAsyncDisposable
{
    private readonly string _folder;
    private readonly ServerProcess _process;

    private HaProxy(string folder, Uri address, int[] ports, ServerProcess process) =>
        (_folder, Address, Ports, _process) = (folder, address, ports, process);

    /// <summary>Where callers reach it.</summary>
    public Uri Address { get; }

    /// <summary>Where it expects replicas.</summary>
    public IReadOnlyList<int> Ports { get; }

    /// <summary>Starts one, and returns when it takes commands.</summary>
    /// <param name="replicas">How many ports it can pass requests to.</param>
    /// <param name="pem">A certificate and its key, for TLS and HTTP/2 on both sides. Null for plain HTTP.</param>
    public static async Task<HaProxy> StartAsync(int replicas, string? pem = null)
    {
        string program = Prerequisites.Find("haproxy");
        string folder = await Scratch.MakeAsync("ccr-lb-");
        int port = KeptPort.Take();
        int[] ports = [.. Enumerable.Range(0, replicas).Select(_ => KeptPort.Take())];
        await File.WriteAllTextAsync(Path.Combine(folder, "tls.pem"), pem);
        await File.WriteAllTextAsync(Path.Combine(folder, "haproxy.cfg"), $"""
            global
                maxconn 2000
                nbthread 1
                stats socket {folder}/admin level admin
            listen all
                mode http
                bind 127.0.0.1:{port} {(pem is null ? "" : "ssl crt tls.pem alpn h2,http/1.1")}
                timeout connect 30s
                timeout client 120s
                timeout server 120s
                balance roundrobin
                default-server disabled {(pem is null ? "" : "ssl ca-file tls.pem alpn h2")}
                {string.Join('\n', ports.Select(one => $"server s{one} 127.0.0.1:{one}"))}

            """);
        HaProxy balancer = new(
            folder, new Uri($"{(pem is null ? "http" : "https")}://127.0.0.1:{port}/"), ports,
            ServerProcess.Start(Path.Combine(folder, "log"), folder, program, "-db", "-f", "haproxy.cfg"));
        await Until.TrueAsync(balancer.IsReadyAsync, "HAProxy takes commands", 60_000);
        return balancer;
    }

    /// <summary>Starts or stops sending new requests to a port.</summary>
    public Task RouteAsync(int port, bool isRouted) =>
        CommandAsync($"set server all/s{port} state {(isRouted ? "ready" : "maint")}");

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private async Task CommandAsync(string command)
    {
        using Socket admin = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await admin.ConnectAsync(new UnixDomainSocketEndPoint(Path.Combine(_folder, "admin")));
        await admin.SendAsync(Encoding.ASCII.GetBytes(command + "\n"));
        await admin.ReceiveAsync(new byte[1_000]);
    }

    private async Task<bool> IsReadyAsync()
    {
        if (_process.HasExited)
        {
            throw new InvalidOperationException(
                $"HAProxy ended: {await File.ReadAllTextAsync(Path.Combine(_folder, "log"))}");
        }

        try
        {
            await CommandAsync("show version");
            return true;
        }
        catch (SocketException)
        {
            return false; // it does not listen yet
        }
    }
}
