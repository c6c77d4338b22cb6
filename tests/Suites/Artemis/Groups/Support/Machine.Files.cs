using Ccr.Demo;

namespace Ccr.Artemis.Groups.Support;

/// <summary>A node that runs transactions over files.</summary>
internal sealed partial class Machine
{
    internal string Data => Node.Root;

    /// <summary>Starts the node's file server.</summary>
    internal void ServeFiles() => _services.Add(
        ServiceProcess.Start([.. CommandOf("files"), "--node", Name, "--data", Node.Root], null, In("files.txt")));

    /// <summary>The committed content of a file; null if it cannot be read yet.</summary>
    internal string? Content(string file)
    {
        try
        {
            return File.ReadAllText(Path.Combine(Node.FilesDirectory, file)).Trim();
        }
        catch (IOException)
        {
            return null; // it is not there, or the file server is replacing it
        }
    }

    /// <summary>Runs the node's own ccrctl until it exits.</summary>
    internal async Task<(int Code, string Output)> CcrctlAsync(params string[] arguments)
    {
        File.Delete(In("asked"));
        using TestProcess ccrctl = Start("asked", ["--data", Node.Root, .. arguments]);
        return (await ccrctl.ExitCodeAsync(EndPatience), TextOf("asked"));
    }

    /// <summary>Kills the node's services, and starts them again with its file server.</summary>
    internal async Task RestartWithFilesAsync(Machine peer)
    {
        await StartAgainAsync(peer);
        ServeFiles();
    }
}
