using System.Net.Sockets;
using Ccr.Client;

namespace Ccr.Services.Tests;

/// <summary>node.json, variables and arguments of the programs as people type them.</summary>
[Trait("Category", "Integration")]
public sealed class TypedSettingsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-typ-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Units_URLs_and_upper_case_variables_work_in_every_section()
    {
        Directory.CreateDirectory(In("home/served"));
        string log = await RunNodeAsync(
            """
            "Data": "~/data",
            "Manager": { "ActionTimeoutMs": "5s", "LogLimitBytes": "256MB" },
            "Location": { "CacheMs": "0,5s" },
            "Files": { "WaitLimitMs": "2s", "Root": "$HOME/served" },
            "Ccr": { "ScanIntervalMs": "1min", "Databases": { "stock": { "Connection": "replaced" } } }
            """,
            ("HOME", In("home")), ("CCR_MANAGER__PEERS__KYOTO", "localhost:PORT"), ("CCR_CCR__VOTETIMEOUTMS", "9s"),
            ("CCR_CCR__DATABASES__STOCK__CONNECTION", "mysql://shop@localhost:PORT/stock"));

        Assert.True(Directory.Exists(In("home/data/log")));
        Assert.Contains($"serves {In("home/served")} ", log);
        string databases = await File.ReadAllTextAsync(new NodeLayout(In("home/data")).DatabasesFile);
        Assert.Contains("\"stock\"", databases);
        Assert.Contains("\"mysql\"", databases);
        Assert.DoesNotContain("is not valid", log);
        Assert.DoesNotContain("ignored", log);
    }

    [Fact]
    public async Task What_is_ignored_gets_a_warning_and_the_node_starts()
    {
        Directory.CreateDirectory(In("~/data/log"));
        string log = await RunNodeAsync(
            """
            "Data": "~/data", "Host": "localhost:7400", "Access": "ccr", "Logging": { "LogLevel": "Debug" },
            "Manager": { "Peers": "osaka=h:1", "Lanes": 1 }, "Location": { "Listen": [ "127.0.0.1:1" ] },
            "Files": "text", "Ccr": { "Node": "nara", "Lanes": 2, "Databases": "Password=secret" }
            """,
            ("HOME", In("home")), ("CCR_MANAGER__NO_SUCH_THING", "1"), ("Ccr__ScanIntervalMs", "1"));

        string[] warnings = [.. log.Split('\n').Where(line => line.Contains(" warn: "))];
        string[] expected =
        [
            "taken literally", "write localhost.", "Access is a single value", "Logging:LogLevel is a single value",
            """write "Peers": { "NAME": "HOST:PORT" }""", "Location:Listen is a list", "Files is a single value",
            "Ccr:Node is ignored", "Ccr:Lanes is ignored", "Ccr:Databases is a single value",
            "CCR_MANAGER__NO_SUCH_THING sets nothing", "did you mean CCR_CCR__SCANINTERVALMS?",
        ];
        Assert.All(expected, words => Assert.Single(warnings, line => line.Contains(words)));
        Assert.DoesNotContain("secret", log);
        Assert.True(File.Exists(In("~/data/log/identity")));
        Assert.False(Directory.Exists(In("home/data")));
    }

    [Fact]
    public async Task A_node_without_config_says_which_settings_it_does_not_read()
    {
        await File.WriteAllTextAsync(In("appsettings.json"), "{}");
        using TestProcess node = RunningProgram.Start(
            "ccr-node", _folder.FullName, ["--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0"],
            ("CCR_MANAGER__LANES", "1"));
        await node.PrintsAsync("Ctrl-C");
        node.Signal("TERM");
        Assert.Matches("CCR_MANAGER__LANES, appsettings.json.*--config", (await node.WaitAsync()).Error);
    }

    [Theory]
    [InlineData("Ccr", 0, "without separators (60000)")]
    [InlineData("Manager", 0, "without separators (60000)")]
    [InlineData("Manager", 6_000, "more than 5000 settings, which is the limit")]
    [InlineData("Manager", 100_000, "more than 1 MiB, which is the limit")]
    public async Task What_cannot_be_read_ends_with_the_cause_and_exit_code_2(string section, int levels, string cause)
    {
        string all = string.Join(',', Enumerable.Range(0, levels).Select(i => $"\"c{i}\": \"None\""));
        await File.WriteAllTextAsync(In("node.json"), $$"""
            { "Node": "tokyo", "Data": "tokyo", "{{section}}": { "VoteTimeoutMs": "60,000" },
              "Logging": { "LogLevel": { {{all}} } } }
            """);
        using TestProcess manager = RunningProgram.Start("ccr-manager", _folder.FullName, ["--config", "node.json"]);
        (int code, _, string error) = await manager.WaitAsync();
        Assert.Contains(cause, error);
        Assert.Equal(2, code);
    }

    [Theory]
    [InlineData("ccr-node")]
    [InlineData("ccr-manager")]
    public async Task A_program_prints_its_version(string name)
    {
        using TestProcess program = RunningProgram.Start(name, _folder.FullName, ["--version"]);
        await program.PrintsAsync(typeof(NodeLayout).Assembly.GetName().Version!.ToString(3));
        Assert.Equal(0, (await program.WaitAsync()).ExitCode);
    }

    private string In(string path) => Path.Combine(_folder.FullName, path);

    /// <summary>Runs a node until it is ready, and gives its log. PORT stands for a port of this test.</summary>
    private async Task<string> RunNodeAsync(string json, params (string Name, string Value)[] variables)
    {
        await File.WriteAllTextAsync(In("node.json"), $$"""{ "Node": "tokyo", {{json}} }""");
        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(In("notify")));
        using Socket peer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        peer.Bind(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 0));
        using TestProcess node = RunningProgram.Start(
            "ccr-node", _folder.FullName, ["--config", "node.json"],
            [
                .. variables.Select(one => (one.Name, one.Value.Replace("localhost:PORT", $"{peer.LocalEndPoint}"))),
                ("NOTIFY_SOCKET", In("notify")),
            ]);
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(60));
        await systemd.ReceiveAsync(new byte[100], SocketFlags.None, limit.Token);
        node.Signal("TERM");
        (int code, _, string log) = await node.WaitAsync();
        Assert.Equal(0, code);
        return log;
    }
}
