using System.Security.Cryptography.X509Certificates;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Finds the node where a group runs that others can join.</summary>
public static class HomeSearch
{
    /// <summary>Asks for the group at each node that this one trusts.</summary>
    /// <param name="data">This node's data folder.</param>
    /// <param name="folder">The group's.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">None has it, or several; the message is a sentence.</exception>
    public static async Task<string> FindAsync(
        string data, GroupFolder folder, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(folder);
        NodeLayout node = new(data);
        string[] nodes = node.Tls.Exists ? [.. node.Tls.TrustedNodes().Select(NameOf).OfType<string>().Distinct()] : [];
        Place?[] places = await Task.WhenAll(
            nodes.Select(other => TryFindAsync(node, GroupSettings.ServerNameOf(other, folder), cancellation)))
            .ConfigureAwait(false);
        string[] homes = [.. places.Where(IsHome).Select(place => place!.Node.Value).Order(StringComparer.Ordinal)];
        return homes switch
        {
            [var home] => home,
            [] => throw new IOException(
                $"The group '{folder.Name}' does not run here, nor with --listen on a node that this one trusts and "
                + "reaches: start it with 'artemis run', or name its node with --at."),
            _ => throw new IOException(
                $"A group '{folder.Name}' runs on {string.Join(" and ", homes)}: choose one with --at."),
        };
    }

    internal static bool IsHome(Place? place) => place is { Kind: "artemis", Addresses.Count: > 0 };

    private static string? NameOf(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return TlsFolder.SubjectOf(certificate)?.Value;
        }
    }

    private static async Task<Place?> TryFindAsync(NodeLayout node, string server, CancellationToken cancellation)
    {
        try
        {
            return await ServerAddress.FindAsync(node.LocationSocket, server, cancellation).ConfigureAwait(false);
        }
        catch (CcrRefusedException)
        {
            return null;
        }
    }
}
