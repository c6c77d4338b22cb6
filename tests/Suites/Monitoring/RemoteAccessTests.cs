namespace Ccr.Monitoring.Tests;

/// <summary>A node on an address that is not loopback, in a network namespace of its own.</summary>
[Trait("Category", "Long")]
[Needs(Prerequisites.Root + " ip curl")]
public sealed class RemoteAccessTests
{
    private const string Address = "192.0.2.1";

    [Fact]
    public async Task Plain_HTTP_beyond_loopback_gets_only_the_probes()
    {
        using TestNode node = new("tokyo", "--http", ":7480");
        await node.StartAsync(
            null, "unshare", "--net", "sh", "-ec",
            $"\"$0\" link set lo up; \"$0\" address add {Address} dev lo; exec \"$@\"", Prerequisites.Find("ip"));
        Task<string> GetAsync(string url) => Tool.SucceedsAsync(
            ["nsenter", "--net", $"--target={node.Process.Id}", "curl", "-q", "-si", "--noproxy", "*", url]);

        Assert.StartsWith("HTTP/1.1 200", await GetAsync($"{Address}:7480/readyz"));
        Assert.StartsWith("HTTP/1.1 403", await GetAsync($"{Address}:7480/metrics"));
        Assert.StartsWith("HTTP/1.1 403", await GetAsync($"{Address}:7480/api/state"));
        Assert.StartsWith("HTTP/1.1 200", await GetAsync("127.0.0.1:7480/metrics"));
    }
}
