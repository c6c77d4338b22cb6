using System.Text.RegularExpressions;
using Ccr.Demo;

// The tests mostly wait for a state to become old enough.
namespace Ccr.Health.Tests;

/// <summary>Starts nodes and applications as processes, with a home and a temporary directory of their own.</summary>
public abstract class HealthTest(ITestOutputHelper output) : IDisposable
{
    protected static readonly string[] Confirmed = ["--yes", "--i-know"];

    private readonly DirectoryInfo _directory = TestFolder.Create();
    private readonly List<Running> _programs = [];
    private readonly Dictionary<string, string> _addresses = [];

    public void Dispose()
    {
        foreach (Running program in _programs)
        {
            program.Kill();
            program.Process.Dispose();
            output.WriteLine($"--- {program.Data}\n{string.Join('\n', program.Output.Split('\n').TakeLast(15))}");
        }

        _directory.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Creates a database with the table t, and returns an application's settings for it.</summary>
    protected static async Task<string[]> DatabaseAsync(PostgreSqlCluster server, string name)
    {
        await server.ExecuteAsync($"CREATE DATABASE {name}");
        await server.ExecuteAsync("CREATE TABLE t (id int)", name);
        return [$"Ccr:Databases:{name}:Kind=postgresql", $"ConnectionStrings:{name}={server.ConnectionString(name)}"];
    }

    protected string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private protected Running Start(string program, string[] arguments, params string[] variables)
    {
        string log = PathOf($"{_programs.Count}.log"), temporary = Directory.CreateDirectory(PathOf("tmp")).FullName;
        string[] command =
        [
            "env", "-C", temporary, $"TMPDIR={temporary}", $"XDG_DATA_HOME={PathOf("share")}", .. variables,
            ThisBuild.Dotnet, Path.Combine(AppContext.BaseDirectory, program + ".dll"), .. arguments,
        ];
        _programs.Add(new Running(ServiceProcess.Start(command, null, log), log));
        return _programs[^1];
    }

    /// <summary>Runs ccrctl as a process, so that it has this test's environment.</summary>
    protected async Task<string> CcrctlProcessAsync(int code, string[] arguments, params string[] variables)
    {
        Running ccrctl = Start("ccrctl", arguments, variables);
        await ccrctl.Process.Exited.WaitAsync(Running.Limit);
        Assert.True(ccrctl.Process.ExitCode == code, $"exit code {ccrctl.Process.ExitCode}: {ccrctl.Output}");
        return ccrctl.Output;
    }

    private protected async Task<Running> StartNodeAsync(string name, string? peer = null, params string[] variables)
    {
        string http = AddressOf($"{name} http"), file = PathOf($"{name}.json");
        await File.WriteAllTextAsync(file, $$"""
            {
              "Node": "{{name}}", "Data": "{{PathOf(name)}}", "Http": "{{http}}",
              "Manager": { "Listen": "{{AddressOf(name)}}" }
            }
            """);
        string[] peers = peer is null ? [] : [$"CCR_MANAGER__PEERS__{peer}={AddressOf(peer)}"];
        Running node = Start("ccr-node", ["--config", file], [.. peers, .. variables]);
        (node.Data, node.Url) = (PathOf(name), $"http://{http}");
        await node.PrintsAsync($"{name}.files\t.*\tconnected", "status");
        return node;
    }

    private protected async Task<Running> StartApplicationAsync(string[] settings, params string[] variables)
    {
        Running application = Start(
            ThisBuild.OutputOf("Ccr.TestApp", "Ccr.TestApp"), ["health", "urls=http://127.0.0.1:0", .. settings],
            variables);
        Match ready = await application.LogsAsync("ready (http\\S+) (.*)\n");
        (application.Url, application.Data) = (ready.Groups[1].Value, ready.Groups[2].Value);
        return application;
    }

    /// <summary>The views of a node. The health check is that of an application which uses the node.</summary>
    private protected async Task<Views> WatchNodeAsync(Running node) =>
        new(node, await StartApplicationAsync([$"Ccr:NodeFolder={node.Data}"]), output);

    private protected Views WatchApplication(Running application) => new(application, application, output);

    private string AddressOf(string name) =>
        _addresses.TryGetValue(name, out string? known) ? known : _addresses[name] = $"127.0.0.1:{KeptPort.Take()}";
}
