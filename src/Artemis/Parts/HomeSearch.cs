using System.Security.Cryptography.X509Certificates;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Finds the node where a group runs that others can join.</summary>
public static class HomeSearch
{
    /// <summary>Asks for the group at each node that this one trusts, for some seconds if one is silent.</summary>
    /// <param name="data">This node's data folder.</param>
    /// <param name="folder">The group's.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">None has it, or several; the message is a sentence.</exception>
    public static Task<string> FindAsync(string data, GroupFolder folder, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(folder);
        return FindAsync(new NodeLayout(data), folder, TimeProvider.System, cancellation);
    }

    internal static async Task<string> FindAsync(
        NodeLayout node, GroupFolder folder, TimeProvider time, CancellationToken cancellation)
    {
        string[] nodes = node.Tls.Exists ? [.. node.Tls.TrustedNodes().Select(NameOf).OfType<string>().Distinct()] : [];
        for (long began = time.GetTimestamp(); ;)
        {
            Answer[] answers = await Task.WhenAll(
                nodes.Select(other => AskAsync(node, GroupSettings.ServerNameOf(other, folder), cancellation)))
                .ConfigureAwait(false);
            string[] homes = [.. answers.Select(one => one.Home).OfType<string>().Order(StringComparer.Ordinal)];
            if (homes.Length > 0)
            {
                return homes is [var home] ? home : throw new IOException(
                    $"A group '{folder.Name}' runs on {string.Join(" and ", homes)}: choose one with --at.");
            }

            string? unknown = answers.Select(one => one.WhyUnknown).OfType<string>().FirstOrDefault();
            if (unknown is null || time.GetElapsedTime(began) >= PartLimits.Standing)
            {
                throw new IOException(
                    $"The group '{folder.Name}' does not run here, nor with --listen on a node that this one trusts "
                    + $"and reaches: start it with 'artemis run', or name its node with --at. {unknown}".TrimEnd());
            }

            await Task.Delay(PartLimits.CallAgain, time, cancellation).ConfigureAwait(false);
        }
    }

    internal static bool IsHome(Place? place) => place is { Kind: "artemis", Addresses.Count: > 0 };

    private static string? NameOf(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return TlsFolder.SubjectOf(certificate)?.Value;
        }
    }

    private static async Task<Answer> AskAsync(NodeLayout node, string server, CancellationToken cancellation)
    {
        try
        {
            Place place = await ServerAddress.FindAsync(node.LocationSocket, server, cancellation)
                .ConfigureAwait(false);
            return new(IsHome(place) ? place.Node.Value : null, null);
        }
        catch (CcrRefusedException refused)
        {
            bool passes = refused.Refusal.Code is RefusalCode.NodeUnreachable or RefusalCode.RetryLater;
            return new(null, passes ? refused.Refusal.Text : null);
        }
    }

    /// <summary>Yes, no, or not known yet.</summary>
    private readonly record struct Answer(string? Home, string? WhyUnknown);
}
