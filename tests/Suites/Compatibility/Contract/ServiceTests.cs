using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Ccr.Contract.Support;

namespace Ccr.Contract;

/// <summary>The settings and exit codes of the services. To record a new setting, add a row to settings.txt.</summary>
[Trait("Category", "Integration")]
public sealed class ServiceTests : IDisposable
{
    private readonly Scenario _scenario = new();

    /// <summary>A service rejects a name that it does not know, so one start checks all of its names.</summary>
    [Theory]
    [InlineData("ccr-manager")]
    [InlineData("ccr-location")]
    [InlineData("ccr-files")]
    public async Task Released_settings_are_accepted_as_arguments(string program)
    {
        string[] command = [program, .. SettingsOf(program).Select(one => $"{one.Option}={one.Valid}")];

        await AssertStartsAsync(_scenario.Start(command));
        Assert.Equal(2, await _scenario.Start([.. command, "--renamed", "1"]).ExitCodeAsync());
        Assert.Equal(0, await _scenario.Start([program, "--help"]).ExitCodeAsync());
    }

    [Theory]
    [InlineData("node.json")]
    [InlineData("appsettings.json")]
    public async Task Released_settings_are_accepted_in_a_file(string file)
    {
        await File.WriteAllTextAsync(_scenario.PathOf("node.json"), "{}");
        JsonObject root = [];
        foreach (Setting setting in SettingsOf("ccr-node"))
        {
            string[] path = setting.Key.Split(':');
            path[..^1].Aggregate((JsonNode)root, (section, name) => section[name] ??= new JsonObject())[path[^1]] =
                setting.Valid;
        }

        await File.WriteAllTextAsync(_scenario.PathOf(file), root.ToJsonString());

        await AssertStartsAsync(_scenario.Start(["ccr-node", "--config", "node.json"]));
    }

    [Fact]
    public async Task Released_settings_are_accepted_as_environment_variables()
    {
        await File.WriteAllTextAsync(_scenario.PathOf("node.json"), "{}");

        RunningProgram node = _scenario.Start(["ccr-node", "up", "--config", "node.json"], VariablesOf("ccr-node"));

        await AssertStartsAsync(node);
        Assert.DoesNotContain("CCR_", node.Output, StringComparison.Ordinal);
        Assert.Equal(_scenario.AddressOf("manager"), File.ReadAllText(_scenario.PathOf("d/manager.address")).Trim());
    }

    /// <summary>Unknown variables are ignored, so only a wrong value shows that a variable is still read.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData("ccr-manager")]
    [InlineData("ccr-location")]
    [InlineData("ccr-files")]
    public async Task Every_released_environment_variable_is_read(string program)
    {
        List<string> ignored = [];
        foreach (Setting setting in SettingsOf(program).Where(one => one.Wrong != "-"))
        {
            RunningProgram service =
                _scenario.Start([program], [.. VariablesOf(program), $"{setting.Variable}={setting.Wrong}"]);
            if (await service.StartsAsync())
            {
                ignored.Add(setting.Variable);
                await service.StopAsync();
            }
        }

        Assert.True(ignored.Count == 0, $"{program} ignores {string.Join(", ", ignored)}.");
        await AssertStartsAsync(_scenario.Start([program], VariablesOf(program)));
    }

    [Theory]
    [InlineData("ccr-manager")]
    [InlineData("ccr-location")]
    [InlineData("ccr-files")]
    [InlineData("ccr-node")]
    public async Task A_temporary_failure_exits_with_1_and_a_wrong_setting_with_2(string program)
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();

        RunningProgram busy =
            _scenario.Start([program, "--node", "a", "--data", "a", "--listen", $"{taken.LocalEndpoint}"]);
        RunningProgram wrong = _scenario.Start([program, "--node", "No Name", "--data", "b"]);

        Assert.Equal((1, 2), (await busy.ExitCodeAsync(), await wrong.ExitCodeAsync()));
    }

    public void Dispose() => _scenario.Dispose();

    private static async Task AssertStartsAsync(RunningProgram service)
    {
        Assert.True(
            await service.StartsAsync(),
            $"Settings can only be added, with a row in recorded/settings.txt. One is rejected: {service.Output}");
        Assert.Equal(0, await service.StopAsync());
    }

    private string[] VariablesOf(string program) => [.. SettingsOf(program).Select(s => $"{s.Variable}={s.Valid}")];

    private IEnumerable<Setting> SettingsOf(string program) =>
        from line in File.ReadLines(Path.Combine(AppContext.BaseDirectory, "recorded", "settings.txt"))
        where !line.StartsWith('#')
        let row = line.Split('|', StringSplitOptions.TrimEntries)
        where row[0] == "all" || row[0] == program || program == "ccr-node"
        select new Setting(row[1], row[2], row[3], Expand(row[4]), row[5]);

    private string Expand(string value) => System.Text.RegularExpressions.Regex.Replace(
        value, "{(.*?)}", name => name.Groups[1].Value switch
        {
            "programs" => AppContext.BaseDirectory,
            "scratch" => _scenario.PathOf(""),
            string address => _scenario.AddressOf(address),
        });

    private sealed record Setting(string Key, string Variable, string Option, string Valid, string Wrong);
}
