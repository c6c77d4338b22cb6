using System.Runtime.Versioning;
using System.Text;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.SystemServices;

namespace Ccr.Ccrctl.Tests;

/// <summary>ccrctl service, on the image of a system in a scratch folder. Windows has a group of its own.</summary>
[SupportedOSPlatform("linux")]
[Needs("Linux")]
public sealed partial class ServiceTests : IDisposable
{
    private const string Programs = "/opt/my ccr", Units = "/etc/systemd/system";
    private static readonly string[] Names = ["ccr-manager", "ccr-location", "ccr-files"];

    private readonly string _root = Directory.CreateTempSubdirectory("ccrctl-").FullName;
    private readonly Shell _shell = new();

    public ServiceTests()
    {
        Directory.CreateDirectory(_root + Programs);
        Directory.CreateDirectory(_root + "/etc");
        Array.ForEach(Names, name => File.Copy("/bin/true", $"{_root}{Programs}/{name}"));
        if (!Environment.IsPrivilegedProcess)
        {
            // Root alone can give files away: so the image's user ccr has our numbers.
            string[] status = File.ReadAllLines("/proc/self/status");
            string Own(string what) => status.Select(line => line.Split('\t')).First(line => line[0] == what)[1];
            File.WriteAllText(_root + "/etc/passwd", $"ccr:x:{Own("Uid:")}:{Own("Gid:")}::/var/lib/ccr:/bin/false\n");
            File.WriteAllText(_root + "/etc/group", $"ccr:x:{Own("Gid:")}:\n");
        }
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    [Needs("systemd-analyze")]
    public async Task Units_that_systemd_accepts_are_enabled_and_removed_and_the_data_stay()
    {
        Assert.Empty(await StatusAsync());
        await InstallAsync("--node", "tokyo", "--data", "/srv/100% ccr");
        await InstallAsync(); // as after an upgrade

        JsonArray status = await StatusAsync();
        Assert.Equal(Names, status.Select(one => (string)one!["service"]!));
        Assert.All(status, one => Assert.True((bool)one!["startsWithMachine"]!));
        Assert.Contains("ReadWritePaths=\"/srv/100%% ccr\"", File.ReadAllLines($"{_root}{Units}/ccr-files.service"));
        await File.WriteAllTextAsync($"{_root}{Units}/sysinit.target", "[Unit]\n");
        Assert.Equal((0, ""), await AskAsync(
            ["systemd-analyze", "verify", "--root=" + _root, .. Names.Select(name => name + ".service")]));
        string user = File.ReadAllLines(_root + "/etc/passwd").Single().Split(':')[2];
        Assert.Equal((0, $"{user} 700\n{user} 600"), await AskAsync(
            "stat", "-c", "%u %a", _root + "/srv/100% ccr", _root + "/etc/ccr/node.json"));

        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("service", "remove", "--root", _root));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("service", "remove", "--root", _root));
        Assert.Empty(Directory.GetFileSystemEntries(_root + Units, "ccr-*", SearchOption.AllDirectories));
        Assert.True(Directory.Exists(_root + NodeSettings.Read(_root + "/etc/ccr/node.json").Data));
    }

    [Fact]
    public async Task The_units_of_a_package_are_not_hidden_by_copies()
    {
        await InstallAsync("--node", "tokyo");
        string packaged = Directory.CreateDirectory(_root + "/usr/lib/systemd/system").FullName;
        Array.ForEach(Names, name => File.Copy($"{_root}{Units}/{name}.service", $"{packaged}/{name}.service"));

        await InstallAsync();

        Assert.Empty(Directory.GetFiles(_root + Units));
        Assert.Equal(3, (await StatusAsync()).Count(one => (bool)one!["startsWithMachine"]!));
    }

    [Fact]
    public async Task A_running_systemd_is_told_to_start_them_and_to_stop_the_manager_first()
    {
        await InstallAsync("--node", "tokyo");
        Directory.CreateDirectory(_root + "/run/systemd/system");
        RunningSystemd systemd = new();
        SystemdServices services = new(_root, systemd);

        await services.StartAsync(default);
        Assert.All(await services.StatesAsync(default), one => Assert.Equal(ServiceState.Running, one.State));
        await services.RemoveAsync(default);

        Assert.Equal(
            [
                "daemon-reload", "restart ccr-manager.service ccr-location.service ccr-files.service",
                .. Names.Select(name => $"stop {name}.service"), "daemon-reload",
            ],
            systemd.Orders);
    }

    [Fact]
    public async Task Settings_are_taken_as_an_editor_saves_them_and_keep_their_node()
    {
        await File.WriteAllTextAsync(
            _root + "/mine.json", "{ // ours\r\n\"node\": \"osaka\", \"DATA\": \"/srv/osaka/\", }", Encoding.Unicode);
        await InstallAsync("--config", _root + "/mine.json");
        Assert.True(Directory.Exists(_root + "/srv/osaka"));

        Assert.Equal(ExitCodes.Usage, await TryInstallAsync("--node", "tokyo"));
        Assert.Contains("is for the node osaka", _shell.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "Data": "/srv/a" }""", "Node is missing")]
    [InlineData("""{ "Node": "a", "Data": "data" }""", "needs an absolute path")]
    [InlineData("""{ "Node": "a", "Data": "C:\ccr" }""", @"C:\\ccr")]
    [InlineData("""{ "Node": "a", "Data": "/tmp/a" }""", "cannot access")]
    [InlineData("""{ "Node": "a", "Data": "/opt" }""", "files that do not belong to a node")]
    public async Task What_could_not_run_is_refused_before_anything_is_changed(string settings, string words)
    {
        await File.WriteAllTextAsync(_root + "/mine.json", settings);

        Assert.NotEqual(ExitCodes.Done, await TryInstallAsync("--config", _root + "/mine.json"));

        Assert.Contains(words, _shell.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(_root + "/etc"));
    }

    [Fact]
    public void The_account_of_a_Windows_service_has_its_well_known_number() => Assert.Equal(
        "S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464", new ServiceAccount("TrustedInstaller").Sid);

    private static Task<(int Code, string Said)> AskAsync(params string[] command) =>
        new SystemTool().AskAsync(command, default);

    private Task<int> TryInstallAsync(params string[] args) =>
        _shell.RunAsync(["service", "install", "--root", _root, "--programs", Programs, .. args]);

    private async Task InstallAsync(params string[] args) =>
        Assert.True(await TryInstallAsync(args) == ExitCodes.Done, _shell.Error.ToString());

    private async Task<JsonArray> StatusAsync()
    {
        Shell shell = new();
        Assert.Equal(ExitCodes.Unreachable, await shell.RunAsync("service", "status", "--root", _root, "--json"));
        return JsonNode.Parse(shell.Output.ToString())!.AsArray();
    }

    /// <summary>Stands for what only a running systemd does; systemctl itself does the rest, in the image.</summary>
    private sealed class RunningSystemd : SystemTool
    {
        public List<string> Orders { get; } = [];

        public override Task<(int Code, string Said)> AskAsync(string[] command, CancellationToken cancellation)
        {
            if (command[2] is "daemon-reload" or "restart" or "stop")
            {
                Orders.Add(string.Join(' ', command[2..]));
                return Task.FromResult((0, ""));
            }

            return command[2] == "is-active" ? Task.FromResult((0, "active")) : base.AskAsync(command, cancellation);
        }
    }
}
