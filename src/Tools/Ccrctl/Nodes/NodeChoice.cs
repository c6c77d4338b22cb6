using Ccr.Client;

namespace Ccr.Ccrctl.Nodes;

/// <summary>Which node a command is for: --data, else CCR_DATA, else the one node at hand.</summary>
internal static class NodeChoice
{
    /// <summary>The environment variable that names a node's data folder.</summary>
    public const string Variable = "CCR_DATA";

    internal const string NoneNamed = $"Which node? Name its data directory with --data DIR, or in {Variable}.";

    private const string ManagerSocket = "manager.sock";

    /// <summary>The node that is meant.</summary>
    /// <exception cref="CommandFailedException">None is named, and none or several lie at hand.</exception>
    public static NodeLayout Of(string? data)
    {
        string? named = string.IsNullOrEmpty(data) ? Environment.GetEnvironmentVariable(Variable) : data;
        return new NodeLayout(string.IsNullOrEmpty(named) ? AtHand(Directory.GetCurrentDirectory()) : named);
    }

    /// <summary>True if a directory is named, or a node is in or below the working directory.</summary>
    internal static bool HasCandidate(string? data) =>
        $"{data}{Environment.GetEnvironmentVariable(Variable)}".Length > 0
        || NodesIn(Directory.GetCurrentDirectory()).Length > 0;

    /// <summary>The one node in, or one or two folders below, a folder: ".", "./data" or "./data/NAME".</summary>
    internal static string AtHand(string folder)
    {
        string[] below = NodesIn(folder);
        return below.Length switch
        {
            1 => below[0],
            0 => throw new CommandFailedException(ExitCodes.Usage, NoneNamed),
            _ => throw new CommandFailedException(
                ExitCodes.Usage,
                $"Which node? There are {string.Join(", ", below.Select(Path.GetFileName))}: name its data directory "
                + $"with --data DIR, or in {Variable}."),
        };
    }

    private static string[] NodesIn(string folder)
    {
        static bool IsNode(string directory) => File.Exists(Path.Combine(directory, ManagerSocket));

        string data = Path.Combine(folder, "data");
        return Array.Find([folder, data], IsNode) is { } node ? [node]
            : Directory.Exists(data) ? [.. Directory.GetDirectories(data).Where(IsNode).Order()]
            : [];
    }
}
