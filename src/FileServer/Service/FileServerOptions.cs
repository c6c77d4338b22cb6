using System.Text;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Transport;

namespace Ccr.Resources.Files;

/// <summary>How a file Server is set up. What is left empty follows from the node's name and data directory.</summary>
internal sealed class FileServerOptions
{
    /// <summary>The node's name.</summary>
    public string Node { get; set; } = "";

    /// <summary>The node's data directory.</summary>
    public string Data { get; set; } = "";

    /// <summary>The Server's name. The default is <c>NODE.files</c>.</summary>
    public string? Name { get; set; }

    /// <summary>The directory that is served. The default is <c>files</c> in the data directory.</summary>
    public string? Root { get; set; }

    /// <summary>
    /// The state directory, outside <c>Root</c>. The default is <c>files-state</c> in the data directory.
    /// </summary>
    public string? State { get; set; }

    /// <summary>Who else may use the Server's socket: those who may begin atomic actions (SEM-23).</summary>
    public AccessOptions Access { get; set; } = new();

    /// <summary>
    /// The address and port for applications on other nodes. Only loopback works without certificates.
    /// </summary>
    public string Listen { get; set; } = "127.0.0.1:0";

    /// <summary>The host name or address that other nodes connect to. The default is the listening address.</summary>
    public string? Host { get; set; }

    /// <summary>The port that other nodes connect to, behind a port mapping. 0 means the listening port.</summary>
    public int AnnouncedPort { get; set; }

    /// <summary>How long a request waits for a lock.</summary>
    public int WaitLimitMs { get; set; } = 2_000;

    /// <summary>The random variation of the wait for a lock.</summary>
    public int WaitJitterPercent { get; set; } = 50;

    /// <summary>The number of threads for disk I/O.</summary>
    public int DiskThreads { get; set; } = 8;

    internal string ServerName => Name is { Length: > 0 } name ? name : Node + ".files";

    internal string RootFolder => Root is { Length: > 0 } root ? root : new NodeLayout(Data).FilesDirectory;

    internal string StateFolder =>
        State is { Length: > 0 } state ? state : new NodeLayout(Data).FilesStateDirectory;

    /// <summary>Each state directory has its own, so that a command on another one cannot change it.</summary>
    internal string NotesFile => Path.Combine(
        new NodeLayout(Data).Root,
        Path.GetRelativePath(new NodeLayout(Data).FilesStateDirectory, StateFolder) is var other && other != "."
            ? $"files.commits-{Crc32C.Of(Encoding.UTF8.GetBytes(other.TrimEnd(Path.DirectorySeparatorChar))):x8}"
            : "files.commits");

    /// <summary>Why a start would reject the directories, or null. A start creates only the default root.</summary>
    internal string? DirectoryComplaint() => FileStore.WhyUnfit(RootFolder, StateFolder)
        ?? (Directory.Exists(RootFolder) || Path.GetFullPath(RootFolder) == new NodeLayout(Data).FilesDirectory ? null
            : $"The directory '{RootFolder}' of Files:Root does not exist: create it, or correct the setting.");

    /// <summary>What is wrong with these options, in a sentence that says what to do; null when nothing is.</summary>
    public string? Complaint()
    {
        if (!NodeName.TryParse(Node, out _))
        {
            return $"'{Node}' is not a node name: use 1 to {Limits.NodeNameOctetsMax} characters of a-z, 0-9 and '-'.";
        }

        if (string.IsNullOrWhiteSpace(Data))
        {
            return "The node has no data directory: name one with --data DIRECTORY.";
        }

        if (File.Exists(new NodeLayout(Data).TemporaryMark))
        {
            return $"'{Data}' is the temporary directory of a manager that keeps its log in a database. A file Server "
                + "needs a manager with a directory: name one with UseLog or Ccr:LogFolder.";
        }

        if (Encoding.UTF8.GetByteCount(ServerName) > Limits.ServerNameOctetsMax)
        {
            return $"The Server's name '{ServerName}' is longer than {Limits.ServerNameOctetsMax} bytes: shorten it.";
        }

        if (AnnouncedPort is < 0 or > ushort.MaxValue)
        {
            return $"{AnnouncedPort} is not a valid AnnouncedPort: use 1 to 65535, or 0 for the listening port.";
        }

        if (WaitLimitMs is < 1 or > 3_600_000 || WaitJitterPercent is < 0 or > 100 || DiskThreads is < 1 or > 256)
        {
            return "WaitLimitMs must be 1 to 3600000, WaitJitterPercent 0 to 100, and DiskThreads 1 to 256.";
        }

        return Access.Complaint();
    }
}
