using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Ccrctl.Nodes;

/// <summary>
/// Finds the managers inside applications. One with a directory log listens in its slot, such as shop/shop-1. A replica
/// listens in a temporary directory (ADR 0021).
/// </summary>
internal static class EmbeddedManagers
{
    /// <summary>Holds the directory of each application that names none. Null if the user has no home.</summary>
    private static string? UsualRoot => Environment.GetFolderPath(
        Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify) is [_, ..] data
        ? Path.Combine(data, "ccr")
        : null;

    /// <summary>The running managers of all of this user's applications.</summary>
    public static Task<(NodeLayout Node, string Name)[]> OfUserAsync(CancellationToken cancellation) =>
        RunningAsync(OfUser(), cancellation);

    /// <summary>The directories of this user's applications that have a manager's socket. None is contacted.</summary>
    public static IEnumerable<NodeLayout> OfUser() => Below(UsualRoot, "*").SelectMany(one => SlotsIn(one.FullName))
        .Concat(Replicas()).Where(node => File.Exists(node.ManagerSocket));

    /// <summary>The running managers of an application's directory; none if it is no such directory.</summary>
    /// <exception cref="CommandFailedException">It has slots, and none is running.</exception>
    public static async Task<(NodeLayout Node, string Name)[]> InAsync(NodeLayout named, CancellationToken cancellation)
    {
        if (File.Exists(named.ManagerSocket) || Directory.Exists(named.LogDirectory))
        {
            return [];
        }

        string root = Path.TrimEndingDirectorySeparator(named.Root);
        NodeLayout[] slots = [.. SlotsIn(root)];
        (NodeLayout, string)[] found = await RunningAsync(slots, cancellation);
        if (UsualRoot is { } usual && Path.GetDirectoryName(root) == usual)
        {
            string application = SlotNames.SharedNameOf(Path.GetFileName(root));
            found = [.. found, .. (await RunningAsync(Replicas(), cancellation)).Where(one =>
                !NodeName.TryParse(one.Name, out NodeName node) || SlotNames.ApplicationOf(node) == application)];
        }

        return found.Length > 0 || slots.Length == 0 ? found : throw new CommandFailedException(
            ExitCodes.Unreachable,
            $"No manager is running in the slots of {root} "
            + $"({string.Join(", ", slots.Select(one => Path.GetFileName(one.Root)))}). Start the application: it "
            + "recovers them.");
    }

    private static IEnumerable<DirectoryInfo> Below(string? parent, string pattern) => !Directory.Exists(parent) ? []
        : new DirectoryInfo(parent).EnumerateDirectories(pattern, new EnumerationOptions())
            .OrderBy(one => one.Name, StringComparer.Ordinal);

    private static IEnumerable<NodeLayout> SlotsIn(string root) => Below(root, "*")
        .Where(one => NodeName.TryParse(one.Name, out NodeName node) && SlotNames.ApplicationOf(node) is not null)
        .Select(one => new NodeLayout(one.FullName)).Where(slot => Directory.Exists(slot.LogDirectory));

    /// <summary>Only this user's: anybody can create such a directory, and a command may carry a password.</summary>
    private static IEnumerable<NodeLayout> Replicas() => Below(Path.GetTempPath(), "ccr-*")
        .Where(one => one.LinkTarget is null).Select(one => new NodeLayout(one.FullName))
        .Where(node => File.Exists(node.TemporaryMark) && FolderOwner.IsThisUser(node.Root));

    private static async Task<(NodeLayout Node, string Name)[]> RunningAsync(
        IEnumerable<NodeLayout> candidates, CancellationToken cancellation)
    {
        (NodeLayout Node, string? Name)[] all = await Task.WhenAll(candidates
            .Where(node => File.Exists(node.ManagerSocket))
            .Select(async node => (node, await NameAsync(node, cancellation))));
        return [.. all.Where(one => one.Name is not null).Select(one => (one.Node, one.Name!))];
    }

    /// <summary>Null for the socket of a dead process. One that hangs or refuses must not be overlooked.</summary>
    private static async Task<string?> NameAsync(NodeLayout node, CancellationToken cancellation)
    {
        try
        {
            await using OperatorClient manager = await OperatorClient.ConnectAsync(node, cancellation);
            return manager.Identity.Node.Value;
        }
        catch (CommandFailedException e)
        {
            return e.InnerException is IOException ? null : "no answer";
        }
    }
}
