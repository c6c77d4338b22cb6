using Ccr.CcrManager;
using Ccr.Protocol.Names;

namespace Ccr;

/// <summary>What <see cref="StoreChoice"/> needs to know of a program.</summary>
/// <param name="Settings">From the code and the configuration.</param>
/// <param name="Databases">
/// The databases in order of preference: first as the code adds them, then the others by name.
/// </param>
internal sealed record StoreSettings(CcrSettings Settings, string[] Databases)
{
    public bool UsesCluster { get; init; }

    /// <summary>True if every transaction is the local transaction of one session.</summary>
    public bool NeedsNoLog { get; init; }

    public bool NamesDatabaseInCode { get; init; }

    public bool HasEmbeddedRoot { get; init; }

    /// <summary>Why another part of the host needs a directory, or null.</summary>
    public string? Requirement { get; init; }

    /// <summary>A directory node of this application that Peers names, or null.</summary>
    public string? OwnPeer { get; init; }

    /// <summary>
    /// A log that must stay in the default directory, and the content that ties it there. Null if there is none.
    /// </summary>
    public (string Path, string Content)? ExistingLog { get; init; }

    /// <summary>Collects the settings. The default directory is read only if that can change the choice.</summary>
    public static StoreSettings Of(CcrSetup setup)
    {
        IEnumerable<string> configured = setup.Recovery.Databases.Keys.Order(StringComparer.OrdinalIgnoreCase);
        IEnumerable<string> added = setup.Code.Databases.Select(one => one.Name).Intersect(configured);
        StoreSettings named = new(setup.Settings, [.. added.Union(configured)])
        {
            NeedsNoLog = setup is { OnePhase.IsAll: true, Network: null, Code.WhyDirectory: null },
            UsesCluster = setup.Cluster is not null,
            NamesDatabaseInCode = setup.Code.Settings.LogDatabase is not null,
            HasEmbeddedRoot = !string.IsNullOrEmpty(setup.Configuration[$"{EmbeddedCcrManagerOptions.Section}:Root"]),
            Requirement = setup.Code.WhyDirectory,
        };
        return StoreChoice.Of(named).Kind != StoreKind.Unknown
            ? named
            : named with { OwnPeer = OwnPeerOf(setup), ExistingLog = ExistingLogOf(setup) };
    }

    /// <summary>
    /// Finds a peer that is another process of this application. Such processes share a directory, and identify each
    /// other by the numbers of its slots.
    /// </summary>
    private static string? OwnPeerOf(CcrSetup setup) => ServiceNetwork.ManagerOptionsOf(setup).Peers.Keys
        .FirstOrDefault(peer => NodeName.TryParse(peer, out NodeName node) && !SlotNames.IsShared(node)
            && SlotNames.ApplicationOf(node) == LogPlace.ApplicationOf(setup));

    /// <summary>
    /// Finds a log in the default directory that cannot move. Other nodes know such a log by its name and its identity,
    /// or a file Server's files belong to it.
    /// </summary>
    private static (string, string)? ExistingLogOf(CcrSetup setup)
    {
        try
        {
            foreach (Client.NodeLayout slot in LogPlace.UsualSlotsOf(setup))
            {
                if ((File.Exists(slot.PeersFile) ? "peers" : slot.Tls.Exists ? "certificates"
                    : HasEntries(slot.FilesStateDirectory) ? "a file Server" : null) is { } content)
                {
                    return (slot.Root, content);
                }
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // this user could not run that log either
        }
    }

    private static bool HasEntries(string directory) =>
        Directory.Exists(directory) && Directory.EnumerateFileSystemEntries(directory).Any();
}
