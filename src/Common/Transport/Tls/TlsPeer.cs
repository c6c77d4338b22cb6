using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>Who has proved to be at the other end of a TLS connection.</summary>
/// <param name="Node">The node whose certificate was shown.</param>
/// <param name="IsApplication">An application on that node, which may not speak for the node itself.</param>
internal sealed record TlsPeer(NodeName Node, bool IsApplication)
{
    /// <summary>The names in an <see cref="ApplicationCertificate"/>, with spaces between them; or null.</summary>
    internal string? Applications { get; init; }

    /// <summary>The node that runs this one after a takeover, if it has shown a deputy's certificate.</summary>
    public NodeName? Deputy { get; init; }

    /// <summary>True for its own node, or for any slot of an application that its certificate names.</summary>
    public bool SpeaksFor(NodeName node) =>
        Applications is null ? node == Node : Applications.Split(' ').Contains(SlotNames.ApplicationOf(node));
}
