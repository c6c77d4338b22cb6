using System.Text;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// Two nodes as a released version left them: tokyo:1.7 is committed at tokyo, and in doubt at osaka. They are unpacked
/// into a folder of the test's own, which no path in them names, and find one another at ports that are free here.
/// </summary>
internal sealed class StoredNodes : IDisposable
{
    private const string TokyoPort = "28431";
    private const string OsakaPort = "28441";
    private readonly string _folder = Directory.CreateTempSubdirectory("ccr-rel").FullName;

    private StoredNodes()
    {
    }

    internal string Tokyo => Path.Combine(_folder, "d", "tokyo");

    internal string Osaka => Path.Combine(_folder, "d", "osaka");

    internal string TokyoAddress { get; } = FreeAddress();

    internal string OsakaAddress { get; } = FreeAddress();

    internal static async Task<StoredNodes> UnpackAsync()
    {
        StoredNodes nodes = new();
        string archive = Path.Combine(AppContext.BaseDirectory, "nodes.tar.xz");
        await TestProcess.RunAsync("tar", "-xJf", archive, "-C", nodes._folder);
        foreach (string node in new[] { nodes.Tokyo, nodes.Osaka })
        {
            await nodes.MovePortsAsync(Path.Combine(node, "peers"));
        }

        return nodes;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Where a peer was heard last: another copy of these nodes may run on this machine.</summary>
    private async Task MovePortsAsync(string peers)
    {
        string octets = Encoding.Latin1.GetString(await File.ReadAllBytesAsync(peers));
        octets = octets.Replace(TokyoPort, TokyoAddress.Split(':')[1]).Replace(OsakaPort, OsakaAddress.Split(':')[1]);
        await File.WriteAllBytesAsync(peers, Encoding.Latin1.GetBytes(octets));
    }

    /// <summary>Five digits, as those that it takes the place of.</summary>
    private static string FreeAddress() => $"127.0.0.1:{KeptPort.Take()}";
}
