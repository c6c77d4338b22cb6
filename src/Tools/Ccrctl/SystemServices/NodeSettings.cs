using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Client;
using Ccr.Os;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Configuration;

namespace Ccr.Ccrctl.SystemServices;

/// <summary>The node.json of installed services, as far as installing them needs it.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Data">Its folder.</param>
/// <param name="OtherFolders">Those that the file Server is told to use in the place of its usual ones.</param>
/// <param name="Text">The whole file.</param>
internal sealed record NodeSettings(string Node, string Data, IReadOnlyList<string> OtherFolders, string Text)
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    /// <summary>Of a new node that listens on the loopback.</summary>
    public static NodeSettings New(string node, string data) => new(node, data, [], new JsonObject
    {
        [nameof(Node)] = node,
        [nameof(Data)] = data,
        ["Manager"] = new JsonObject { ["Listen"] = "127.0.0.1:7400" },
    }.ToJsonString(Indented) + Environment.NewLine);

    /// <summary>Reads a file as the services do.</summary>
    public static NodeSettings Read(string file)
    {
        string text = NodeFiles.ReadText(file);
        try
        {
            using MemoryStream octets = new(Encoding.UTF8.GetBytes(text));
            IConfiguration all = new ConfigurationBuilder().AddJsonStream(octets).Build();
            return new NodeSettings(
                NodeName.Parse(all["Node"] ?? throw new FormatException("Node is missing.")).Value,
                Whole(all["Data"] ?? throw new FormatException("Data is missing.")),
                [.. new[] { all["Files:Root"], all["Files:State"] }.OfType<string>().Where(Path.IsPathFullyQualified)],
                text);
        }
        catch (Exception wrong) when (wrong is JsonException or FormatException or ArgumentException)
        {
            string hint = wrong is JsonException && text.Contains('\\', StringComparison.Ordinal)
                ? @" In JSON a path is written C:\\ccr, or C:/ccr."
                : "";
            throw new CommandFailedException(ExitCodes.Usage, $"Correct '{file}': {wrong.Message}{hint}", wrong);
        }
    }

    /// <summary>The data directory of this machine's services. Null if there are no such settings.</summary>
    /// <exception cref="CommandFailedException">This user may not read them.</exception>
    public static string? InstalledData()
    {
        string? file = Platform.IsLinux ? new SystemdServices("/", new SystemTool()).SettingsFile
            : Platform.IsWindows ? new WindowsServices(new SystemTool()).SettingsFile
            : null;
        try
        {
            return File.Exists(file) ? Read(file).Data : null;
        }
        catch (UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCodes.Usage,
                $"{Nodes.NodeChoice.NoneNamed} A node is installed, but this user may not read {file}. Run as an "
                + "administrator, or as a member of the node's group.");
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>The folder is given to the services' account with all in it: so it has to be a node's.</summary>
    public static void RefuseForeign(string data)
    {
        NodeLayout layout = new(data);
        if (Directory.Exists(data) && Directory.EnumerateFileSystemEntries(data).Any()
            && !Directory.Exists(layout.FilesStateDirectory) && !layout.Tls.Exists)
        {
            throw new IOException($"'{data}' contains files that do not belong to a node: use a new or empty "
                + "directory.");
        }
    }

    /// <summary>A service has another working folder than this process, and other variables.</summary>
    private static string Whole(string data) =>
        Path.IsPathFullyQualified(data) && !data.Any(char.IsControl)
            ? NodeFiles.WholePath(data)
            : throw new FormatException($"Data is '{data}', and a service needs an absolute path.");
}
