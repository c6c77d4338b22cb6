using System.Text.Json.Nodes;
using Ccr.Demo;

namespace Ccr.Monitoring.Tests.Support;

/// <summary>Prometheus with the shipped rules. It scrapes one node over mutual TLS, as the manual sets it up.</summary>
internal sealed class PrometheusServer : IDisposable
{
    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private readonly string _address = $"127.0.0.1:{KeptPort.Take()}";
    private ServiceProcess? _process;

    public static string Rules => Path.Combine(ThisBuild.RepositoryRoot, "deploy", "prometheus-rules.yml");

    public async Task StartAsync(TestNode node)
    {
        await Tool.SucceedsAsync(
        [
            .. "openssl req -x509 -newkey rsa:3072 -nodes -days 730 -subj /CN=monitor".Split(' '),
            "-keyout", PathOf("monitor.key"), "-out", PathOf("monitor.crt"),
        ]);
        File.Copy(PathOf("monitor.crt"), Path.Combine(node.Layout.Tls.Root, "monitors.crt"));
        File.Copy(node.Layout.Tls.NodeCertificate, PathOf("nodes.crt"));
        File.Copy(Rules, PathOf("rules.yml"));
        await File.WriteAllTextAsync(PathOf("prometheus.yml"), $$"""
            global: { scrape_interval: 3s, evaluation_interval: 1s }
            rule_files: [rules.yml]
            scrape_configs:
              - job_name: ccr
                scheme: https
                tls_config: { ca_file: nodes.crt, cert_file: monitor.crt, key_file: monitor.key }
                static_configs: [{ targets: ["127.0.0.1:{{node.HttpPort}}"] }]
            """);
        string[] asNobody = [];
        if (Environment.IsPrivilegedProcess)
        {
            await Tool.SucceedsAsync(["chown", "-R", "65534", _scratch.FullName]);
            asNobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
        }

        _process = ServiceProcess.Start(
            [
                .. asNobody, "env", "-C", _scratch.FullName, "prometheus", "--config.file=prometheus.yml",
                "--storage.tsdb.path=data", $"--web.listen-address={_address}",
            ],
            null, PathOf("output"));
    }

    /// <summary>Fails for an invalid query.</summary>
    public async Task<JsonArray> QueryAsync(string query) => JsonNode.Parse(
        await TestNode.Http.GetStringAsync($"http://{_address}/api/v1/query?query={Uri.EscapeDataString(query)}"))!
        ["data"]!["result"]!.AsArray();

    /// <summary>Waits until the query has a result.</summary>
    public Task FindsAsync(string query) => Eventually.PassesAsync(async () => Assert.True(
        (await QueryAsync(query)).Count > 0,
        $"{query}: {await TestNode.Http.GetStringAsync($"http://{_address}/api/v1/targets")}"));

    public void Dispose()
    {
        _process?.Dispose();
        _scratch.Delete(recursive: true);
    }

    private string PathOf(string file) => Path.Combine(_scratch.FullName, file);
}
