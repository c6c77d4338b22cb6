using System.Net;
using Ccr.Resources.Files;

namespace Ccr.Services.Tests;

/// <summary>A node behind a port mapping, for which a proxy stands.</summary>
[Trait("Category", "Integration")]
public sealed class PortMappingTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-map-");

    [Fact]
    [Needs("Linux")]
    public async Task Other_nodes_are_told_the_outer_ports_and_commit_through_them()
    {
        // The two sides have addresses of their own, so an inner port leads nowhere at the announced host.
        (IPAddress inner, IPAddress outer) = (OwnAddress(1), OwnAddress(2));
        using TcpProxy mapping = new();
        for (int above = 0; above < 3; above++)
        {
            mapping.Forward(new IPEndPoint(outer, 27_400 + above), new IPEndPoint(inner, 26_400 + above));
        }

        using TestProcess tokyo = Up("tokyo", "--listen", "127.0.0.1:0");
        string peer = "tokyo=" + (await tokyo.PrintsAsync("CCR Manager")).Split(' ')[^1];
        using TestProcess osaka = Up(
            "osaka", "--listen", $"{inner}:26400", "--host", $"{outer}", "--announced-port", "27400", "--peer", peer);
        Assert.EndsWith($" {outer}:27400", await osaka.PrintsAsync("CCR Manager"), StringComparison.Ordinal);

        NodeLayout layout = new(Path.Combine(_folder.FullName, "tokyo"));
        await using LocationClient location = await LocationClient.ConnectAsync("unix:" + layout.LocationSocket);
        LocationMessage found =
            await Wait.UntilAsync(() => location.LookUpAsync("osaka.files", fresh: true), one => one is PlaceFound);
        Assert.Contains($"tcp:{outer}:27402", ((PlaceFound)found).Place.Addresses);

        await using CcrClient client = await CcrClient.ConnectAsync(layout.ManagerSocket);
        await using CcrFiles files = new();
        CcrRetryResult result = await CcrRetry.RunAsync(
            client, ["osaka.files"],
            (action, cancel) => files.ReplaceTextAsync(action, "osaka.files", "a", "1", cancel));
        Assert.True(result.Outcome.IsCommitted, result.Outcome.Refusal?.Text);
    }

    [Theory]
    [InlineData("--announced-port", "17400")]
    [InlineData("--announced-port", "65534", "--listen", "127.0.0.1:7400")]
    public async Task A_mapping_needs_three_known_ports_on_each_side(params string[] args)
    {
        using TestProcess node = Up("osaka", args);

        (int code, _, string error) = await node.WaitAsync();

        Assert.Equal(2, code);
        Assert.Contains("--announced-port needs --listen", error, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>A loopback address that no other test process uses.</summary>
    private static IPAddress OwnAddress(byte side) =>
        new([127, (byte)(100 + side), (byte)(Environment.ProcessId >> 8), (byte)Environment.ProcessId]);

    private TestProcess Up(string node, params string[] args) =>
        RunningProgram.Start("ccr-node", _folder.FullName, ["up", "--node", node, "--data", node, .. args]);
}
