using System.Globalization;
using System.Text;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.Client;

/// <summary>
/// The paths in a node's data directory. The constructor does not access the disk; <see cref="Prepare"/> creates the
/// directories.
/// </summary>
public sealed class NodeLayout
{
    private const string FilesSocketName = "files.sock";

    /// <summary>Creates the layout for a data directory.</summary>
    public NodeLayout(string directory)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(directory);
        Root = NodeFiles.WholePath(directory);
    }

    /// <summary>The full path of the data directory.</summary>
    public string Root { get; }

    /// <summary>The CCR Manager's Unix-domain socket.</summary>
    public string ManagerSocket => In("manager.sock");

    /// <summary>The Location Server's Unix-domain socket.</summary>
    public string LocationSocket => In("location.sock");

    /// <summary>The file Server's Unix-domain socket.</summary>
    internal string FilesSocket => In(FilesSocketName);

    /// <summary>The directory of the transaction log.</summary>
    internal string LogDirectory => In("log");

    /// <summary>The file that lists the manager's peers.</summary>
    internal string PeersFile => In("peers");

    /// <summary>The file that lists the node's databases. Only the manager's user can read it.</summary>
    internal string DatabasesFile => In("databases.json");

    /// <summary>The node's certificates, and those of the nodes that it trusts.</summary>
    internal TlsFolder Tls => new(In("tls"));

    /// <summary>The directory of recorded trace events.</summary>
    internal string TraceDirectory => In("trace");

    /// <summary>The root of the files that the file Server serves.</summary>
    internal string FilesDirectory => In("files");

    /// <summary>The file Server's own state: its prepared branches and its incarnation.</summary>
    internal string FilesStateDirectory => In("files-state");

    /// <summary>One line: where the manager listens for its peers, HOST:PORT.</summary>
    internal string ManagerAddressFile => In("manager.address");

    /// <summary>Holds "osi:HOST:PORT" if the manager has an OSI listener.</summary>
    internal string OsiAddressFile => In("osi.address");

    /// <summary>One line: where the Location Server listens for its peers, HOST:PORT.</summary>
    internal string LocationAddressFile => In("location.address");

    /// <summary>One line: where the file Server listens, "unix:PATH" or "tcp:HOST:PORT".</summary>
    internal string FilesAddressFile => In("files.address");

    /// <summary>Exists in a temporary directory that is deleted with its process (ADR 0021).</summary>
    internal string TemporaryMark => In("temporary.lock");

    /// <summary>Creates the data directory if it is missing, accessible only to its owner.</summary>
    /// <exception cref="IOException">It cannot be created.</exception>
    internal void CreateRoot()
    {
        try
        {
            NodeFiles.MakePrivateFolder(Root);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"The data directory '{Root}' cannot be created: {failure.Message}", failure);
        }
    }

    /// <summary>Creates the directories, accessible only to their owner, and checks that they are writable.</summary>
    /// <exception cref="IOException">They cannot be created or written.</exception>
    public void Prepare()
    {
        try
        {
            foreach (string folder in new[] { Root, LogDirectory, TraceDirectory, FilesDirectory, FilesStateDirectory })
            {
                NodeFiles.MakePrivateFolder(folder);
            }

            string probe = In($".probe-{Environment.ProcessId}");
            File.WriteAllText(probe, "");
            File.Delete(probe);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw FreeSpace.IsExhausted(failure) ? DiskFull(Root, failure) : new IOException(
                $"The data directory '{Root}' cannot be written ({Printable.Clause(failure.Message)}): name another "
                + "one with --data, or give this user write permission.",
                failure);
        }
    }

    /// <summary>
    /// Claims one service's part of the node for this process until the result is disposed of or the process ends.
    /// The operating system holds the lock, so a killed process leaves none behind.
    /// </summary>
    /// <remarks>Call <see cref="Prepare"/> first.</remarks>
    /// <exception cref="IOException">Another process has it; the message names that process.</exception>
    internal IDisposable Claim(string service)
    {
        string pidFile = In(service + ".pid");
        FileStream claim;
        try
        {
            claim = new FileStream(In(service + ".lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException failure) when (FreeSpace.IsExhausted(failure))
        {
            throw DiskFull(Root, failure);
        }
        catch (IOException failure) when (failure is not DirectoryNotFoundException)
        {
            string holder = ReadAddress(pidFile) is { } pid ? $"process {pid}" : "another process";
            throw new IOException(
                $"The {service} service of '{Root}' is already run by {holder}: "
                + "stop it, or use another data directory.",
                failure);
        }

        FolderOwner.Take(In(service + ".lock"));

        // In a file of its own, for the locked one cannot be opened by those who want to know.
        WriteAddress(pidFile, Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        return claim;
    }

    /// <summary>Replaces an address file atomically.</summary>
    internal static void WriteAddress(string path, string address)
    {
        string fresh = $"{path}.{Environment.ProcessId}.new";
        try
        {
            File.WriteAllText(fresh, address + "\n");
        }
        catch (IOException failure) when (FreeSpace.IsExhausted(failure))
        {
            File.Delete(fresh);
            throw DiskFull(Path.GetDirectoryName(path), failure);
        }

        FolderOwner.Take(fresh);
        NodeFiles.Replace(fresh, path);
    }

    private static IOException DiskFull(string? directory, Exception cause) => new(
        $"The disk or the quota of the data directory '{directory}' is full. Free some space, but delete nothing in "
        + "'log' or 'files-state'. Then start again.",
        cause);

    /// <summary>Reads an address file. Returns null if it does not exist.</summary>
    internal static string? ReadAddress(string path)
    {
        try
        {
            string line = Encoding.UTF8.GetString(NodeFiles.ReadBytes(path)).Trim();
            return line.Length == 0 ? null : line;
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Writes <see cref="OsiAddressFile"/>, or removes that of an earlier start.</summary>
    internal void WriteOsiAddress(string? address)
    {
        if (address is null)
        {
            File.Delete(OsiAddressFile);
        }
        else
        {
            WriteAddress(OsiAddressFile, address);
        }
    }

    /// <summary>True for the address of a file Server's socket, also on another machine.</summary>
    internal static bool IsFilesAddress(string address) => address.EndsWith(FilesSocketName, StringComparison.Ordinal);

    private string In(string name) => Path.Combine(Root, name);
}
