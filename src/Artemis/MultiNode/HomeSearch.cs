using System.Security.Cryptography.X509Certificates;
using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.Artemis;

/// <summary>Finds the home of a group, for a node that wants to join it.</summary>
internal static class HomeSearch
{
    /// <summary>Asks each trusted node for the group. It retries for some seconds while a node is silent.</summary>
    /// <param name="data">This node's data directory.</param>
    /// <param name="folder">The group's directory.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="IOException">No node has the group, or several have.</exception>
    public static Task<string> FindAsync(string data, GroupFolder folder, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(folder);
        return FindAsync(new NodeLayout(data), folder, TimeProvider.System, cancellation);
    }

    internal static async Task<string> FindAsync(
        NodeLayout node, GroupFolder folder, TimeProvider time, CancellationToken cancellation)
    {
        string[] nodes = node.Tls.Exists ? [.. node.Tls.TrustedNodes().Select(NameOf).OfType<string>().Distinct()] : [];
        string[] homes = [];
        string? unknown = null;
        await Poll.UntilAsync(AskAllAsync, PartLimits.PauseTimeout, PartLimits.ReconnectDelay, time, cancellation)
            .ConfigureAwait(false);
        return homes switch
        {
            [var home] => home,
            [] => throw new IOException(
                $"The group '{folder.Name}' is not running here, nor with --listen on any trusted node that is "
                + $"reachable. Start its first part, or specify its node with --at. {unknown}".TrimEnd()),
            _ => throw new IOException(
                $"A group '{folder.Name}' runs on {string.Join(" and ", homes)}. Choose one with --at."),
        };

        async ValueTask<bool> AskAllAsync()
        {
            Answer[] answers = await Task.WhenAll(
                nodes.Select(other => AskAsync(node, GroupSettings.ServerNameOf(other, folder), cancellation)))
                .ConfigureAwait(false);
            homes = [.. answers.Select(one => one.Home).OfType<string>().Order(StringComparer.Ordinal)];
            unknown = answers.Select(one => one.WhyUnknown).OfType<string>().FirstOrDefault();
            return homes.Length > 0 || unknown is null;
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
