using Ccr.Ccrctl;
using Ccr.Demo;

namespace Ccr.Contract.Support;

/// <summary>Runs programs in a scratch directory, and notes their exit codes, columns and JSON fields.</summary>
internal sealed class Scenario : IDisposable
{
    private readonly DirectoryInfo _directory = TestFolder.Create();
    private readonly List<RunningProgram> _programs = [];
    private readonly Dictionary<string, string> _addresses = [];

    internal Observations Seen { get; } = new();

    /// <summary>Runs ccrctl with its output in a pipe.</summary>
    internal static Task<(int Code, string Output, string Error)> CcrctlAsync(params string[] arguments) =>
        CcrctlAsync(arguments, CancellationToken.None);

    /// <summary>The same, until it is interrupted as by Ctrl-C.</summary>
    internal static async Task<(int Code, string Output, string Error)> CcrctlAsync(
        string[] arguments, CancellationToken interrupt)
    {
        StringWriter output = new(), error = new();
        Terminal pipe = new(output, error, TextReader.Null, interactive: false);
        int code = await CommandLine.RunAsync(arguments, pipe, interrupt)
            .WaitAsync(TimeSpan.FromMinutes(2), CancellationToken.None);
        return (code, output.ToString(), error.ToString());
    }

    /// <summary>Repeats a command until it prints the text.</summary>
    internal static Task WaitForAsync(string text, params string[] arguments) => Until.TrueAsync(
        async () => (await CcrctlAsync(arguments)).Output.Contains(text, StringComparison.Ordinal),
        $"ccrctl {string.Join(' ', arguments)} prints {text}", limitMs: 120_000);

    internal string PathOf(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>A loopback address that is reserved for this name.</summary>
    internal string AddressOf(string name) =>
        _addresses.TryGetValue(name, out string? known) ? known : _addresses[name] = $"127.0.0.1:{KeptPort.Take()}";

    /// <summary>The arguments of ccrctl for a node of this scenario.</summary>
    internal string[] At(string node, params string[] arguments) => ["--data", PathOf(node), .. arguments];

    internal RunningProgram Start(string[] command, params string[] variables)
    {
        _programs.Add(new RunningProgram(_directory.FullName, command, variables));
        return _programs[^1];
    }

    internal async Task<RunningProgram> StartNodeAsync(string name, string? peer = null, params string[] variables)
    {
        string[] peers = peer is null ? [] : ["--peer", $"{peer}={AddressOf(peer)}"];
        RunningProgram node =
            Start(["ccr-node", "--node", name, "--data", name, "--listen", AddressOf(name), .. peers], variables);
        Assert.True(await node.StartsAsync(), node.Output);
        await WaitForAsync("\"connected\": true", At(name, "status", "--json"));
        return node;
    }

    /// <summary>Runs a command once, and returns its output.</summary>
    internal async Task<string> RunAsync(string subject, params string[] arguments)
    {
        (int code, string output, _) = await CcrctlAsync(arguments);
        Seen.Add(subject, $"exit code {code}");
        if (arguments.Contains("--json"))
        {
            Seen.AddJson(subject, output);
        }
        else
        {
            Seen.AddColumns(subject, output);
        }

        return output;
    }

    /// <summary>Runs a command that changes nothing, without --json and with it.</summary>
    internal async Task ReadAsync(string subject, params string[] arguments)
    {
        await RunAsync(subject, arguments);
        await RunAsync(subject, [.. arguments, "--json"]);
    }

    /// <summary>Runs a program as a process, until it exits.</summary>
    internal async Task ExitAsync(string subject, params string[] command) =>
        Seen.Add(subject, $"exit code {await Start(command).ExitCodeAsync()}");

    public void Dispose()
    {
        _programs.ForEach(program => program.Dispose());
        _directory.Delete(recursive: true);
    }
}
