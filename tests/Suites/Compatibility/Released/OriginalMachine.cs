using Ccr.Ccrctl;
using Ccr.Demo;

namespace Ccr.Released.Tests;

/// <summary>
/// An archive of a release at the paths and ports that its files name. Its programs run in private user, mount
/// and network namespaces, where a scratch directory is /var/tmp. So the data is opened unchanged, by any user and in
/// parallel with other tests.
/// </summary>
internal sealed class OriginalMachine : IDisposable
{
    private const string Setup = """
        mount --bind "$1" "$2/programs" && mount --rbind "$2" /var/tmp && ip link set lo up && echo ready && exec cat
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly Dictionary<string, int> Ports = new()
    {
        ["tokyo"] = 26431,
        ["osaka"] = 26441,
        ["kyoto"] = 26451,
        ["ccr-0"] = 26461,
        ["ccr-1"] = 26471,
    };

    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private readonly List<ServiceProcess> _processes = [];
    private readonly string _archive, _top;

    private OriginalMachine(string archive, string release) => (_archive, _top) = (archive, $"ccr-released-{release}");

    internal static async Task<OriginalMachine> UnpackAsync(string archive, string release = "2f236be")
    {
        OriginalMachine machine = new(archive, release);
        try
        {
            await Archive.UnpackAsync(archive, machine._scratch.CreateSubdirectory(machine._top).FullName, release);
            string settings = machine.PathOf("node.json");
            await File.AppendAllTextAsync(settings, File.Exists(settings) ? "" : "{}");
            machine._scratch.CreateSubdirectory("programs");
            ServiceProcess holder = machine.Launch(
                "env", "PATH=/usr/bin:/bin:/usr/sbin:/sbin", "unshare", "--map-root-user", "--mount", "--net",
                "sh", "-c", Setup, "sh", AppContext.BaseDirectory, machine._scratch.FullName);
            await machine.WaitForOutputAsync(holder, "ready\n");
            return machine;
        }
        catch
        {
            machine.Dispose();
            throw;
        }
    }

    /// <summary>The path of a file of the archive, outside the namespaces.</summary>
    internal string PathOf(string name) => Path.Combine(_scratch.FullName, _top, _archive, name);

    /// <summary>Starts ccrctl or ccr-node in the namespaces, in the archive's directory.</summary>
    internal ServiceProcess Start(string program, params string[] arguments) =>
        Run([ThisBuild.Dotnet, $"/var/tmp/programs/{program}.dll", .. arguments]);

    /// <summary>The same for any command.</summary>
    internal ServiceProcess Run(string[] command) => Launch(
    [
        "nsenter", "--user", "--mount", "--net", "--preserve-credentials", "--target", $"{_processes[0].Id}",
        "env", "-u", "TMPDIR", "-C", $"/var/tmp/{_top}/{_archive}", .. command,
    ]);

    /// <summary>Starts a node with the archive's other nodes as its peers.</summary>
    internal async Task<ServiceProcess> StartNodeAsync(string name)
    {
        IEnumerable<string> peers = Ports.Where(peer => peer.Key != name && Directory.Exists(PathOf(peer.Key)))
            .Select(peer => $"--peer={peer.Key}=127.0.0.1:{peer.Value}");
        ServiceProcess node = Start(
            "ccr-node",
            ["--config", "node.json", "--node", name, "--data", name, $"--listen=127.0.0.1:{Ports[name]}", .. peers]);
        await WaitAsync(node, async () => (await AskAsync(name, "status", "--json")).Output
            .Contains("\"connected\": true", StringComparison.Ordinal));
        return node;
    }

    /// <summary>Runs ccrctl in this process, which is enough for commands that need no TCP connection.</summary>
    internal async Task<(int Code, string Output)> AskAsync(string node, params string[] arguments)
    {
        StringWriter output = new();
        Terminal pipe = new(output, TextWriter.Null, TextReader.Null, interactive: false);
        int code = await CommandLine.RunAsync(["--data", PathOf(node), .. arguments], pipe, CancellationToken.None);
        return (code, output.ToString());
    }

    /// <summary>Waits until a node finds a server.</summary>
    internal Task LocateAsync(string node, string server) => Until.TrueAsync(
        async () => (await AskAsync(node, "locate", server, "--fresh")).Code == 0, $"{node} finds {server}", 120_000);

    internal async Task AssertExitsAsync(int code, ServiceProcess process)
    {
        await process.Exited.WaitAsync(Limit);
        Assert.True(process.ExitCode == code, $"Exit code {process.ExitCode}: {OutputOf(process)}");
    }

    internal string OutputOf(ServiceProcess process) => File.ReadAllText(LogOf(_processes.IndexOf(process)));

    internal Task WaitForOutputAsync(ServiceProcess process, string text) =>
        WaitAsync(process, () => Task.FromResult(OutputOf(process).Contains(text, StringComparison.Ordinal)));

    public void Dispose()
    {
        _processes.Reverse();
        _processes.ForEach(process => process.Dispose());
        _scratch.Delete(recursive: true);
    }

    private async Task WaitAsync(ServiceProcess process, Func<Task<bool>> condition)
    {
        await Until.TrueAsync(async () => process.HasExited || await condition(), "the program is ready", 120_000);
        if (process.HasExited)
        {
            await process.Exited;
            Assert.Fail($"Exit code {process.ExitCode}: {OutputOf(process)}");
        }
    }

    private ServiceProcess Launch(params string[] command)
    {
        _processes.Add(ServiceProcess.Start(command, null, LogOf(_processes.Count)));
        return _processes[^1];
    }

    private string LogOf(int process) => Path.Combine(_scratch.FullName, $"{process}.log");
}
