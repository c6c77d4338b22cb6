using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Bench.TwoNode;

/// <summary>The nodes tokyo and osaka, a Server that does nothing on each, every part a process of its own.</summary>
internal sealed class NodePair : IDisposable
{
    private readonly List<ChildProcess> _processes = [];

    private NodePair(string root)
    {
        Tokyo = Path.Combine(root, "tokyo");
        Osaka = Path.Combine(root, "osaka");
    }

    /// <summary>The folder of the node on which the Clients are.</summary>
    internal string Tokyo { get; }

    /// <summary>The folder of the other one.</summary>
    internal string Osaka { get; }

    /// <param name="root">Their folders are made in it.</param>
    /// <param name="withTls">They have certificates, and trust each other.</param>
    /// <param name="listen">The setting Listen of both managers.</param>
    internal static async Task<NodePair> StartAsync(string root, bool withTls = false, string listen = "127.0.0.1:0")
    {
        NodePair pair = new(root);
        try
        {
            if (withTls)
            {
                pair.LetTrustEachOther();
            }

            await pair.AddAsync("manager", "osaka", pair.Osaka, listen);
            string address = NodeLayout.ReadAddress(new NodeLayout(pair.Osaka).ManagerAddressFile) ?? "";
            await pair.AddAsync("manager", "tokyo", pair.Tokyo, listen, "osaka=" + address);
            await pair.AddAsync("server", "osaka", pair.Osaka);
            await pair.AddAsync("server", "tokyo", pair.Tokyo);
            return pair;
        }
        catch
        {
            pair.Dispose();
            throw;
        }
    }

    /// <summary>So many Clients for so long: how many actions, and the median of their times.</summary>
    internal Task<(long Count, double MedianNs)> LoadAsync(int clients, int seconds) =>
        LoadAsync("clients", Tokyo, clients, seconds);

    /// <summary>The same for another part that measures.</summary>
    internal static async Task<(long Count, double MedianNs)> LoadAsync(
        string part, string where, int clients, int seconds)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        using ChildProcess load = await ChildProcess.StartAsync(
            part, where, clients.ToString(culture), seconds.ToString(culture));
        return await load.MeasuredAsync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        for (int i = _processes.Count - 1; i >= 0; i--)
        {
            _processes[i].Dispose();
        }
    }

    private async Task AddAsync(params string[] part) => _processes.Add(await ChildProcess.StartAsync(part));

    private void LetTrustEachOther()
    {
        NodeLayout tokyo = new(Tokyo), osaka = new(Osaka);
        tokyo.Tls.Create(NodeName.Parse("tokyo"), group: null, TimeProvider.System.GetUtcNow());
        osaka.Tls.Create(NodeName.Parse("osaka"), group: null, TimeProvider.System.GetUtcNow());
        tokyo.Tls.Trust(osaka.Tls.NodeCertificate).Dispose();
        osaka.Tls.Trust(tokyo.Tls.NodeCertificate).Dispose();
    }
}
