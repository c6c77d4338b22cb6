using System.Text.Json.Nodes;
using Ccr.Contract.Support;

namespace Ccr.Contract;

/// <summary>Exit codes, columns and JSON fields of the commands that work on a node.</summary>
public sealed class NodeOutputTests : IDisposable
{
    private static readonly string[] Confirmed = ["--yes", "--i-know"];
    private readonly Scenario _scenario = new();

    /// <summary>Two nodes commit a transaction. The next one is left in doubt, and then resolved wrongly.</summary>
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Commands_for_transactions_keep_their_output()
    {
        RunningProgram osaka = await _scenario.StartNodeAsync("osaka");
        RunningProgram tokyo =
            await _scenario.StartNodeAsync("tokyo", "osaka", "CCR_FAILPOINT=after-force:log-commit@2");
        await CommitAsync();

        using CancellationTokenSource interrupt = new();
        Task<(int Code, string, string)> run =
            Scenario.CcrctlAsync(Tokyo("run", "tokyo.files:a add 1", "osaka.files:b add 1"), interrupt.Token);
        await tokyo.ExitCodeAsync();
        await interrupt.CancelAsync();
        _scenario.Seen.Add("run, outcome unknown", $"exit code {(await run).Code}");
        await _scenario.ReadAsync("status, node down", Tokyo("status"));
        await _scenario.RunAsync("check, node down", Tokyo("check"));
        await Scenario.WaitForAsync("in doubt", Osaka("list", "--held"));
        await _scenario.ReadAsync("list", Osaka("list"));
        string action = (string)JsonNode.Parse(await _scenario.RunAsync("list", Osaka("list", "--held", "--json")))!
            ["actions"]![0]!["action"]!;
        await _scenario.ReadAsync("show", Osaka("show", action));
        await _scenario.RunAsync("drain, in doubt", Osaka("drain", "--timeout", "1ms", "--json"));
        await _scenario.RunAsync("drain --cancel", Osaka("drain", "--cancel"));
        await _scenario.RunAsync("peer retire, in doubt", Osaka("peer", "retire", "tokyo"));
        await _scenario.ReadAsync("recover", Osaka("recover"));
        await _scenario.RunAsync("node promises, node running", Osaka("node", "promises"));
        await osaka.StopAsync();
        await _scenario.ReadAsync("node promises", Osaka("node", "promises"));

        osaka = await _scenario.StartNodeAsync("osaka");
        await _scenario.RunAsync("resolve, not confirmed", Osaka("resolve", action, "--rollback"));
        await _scenario.RunAsync("resolve", Osaka(["resolve", action, "--rollback", "--json", .. Confirmed]));
        tokyo = await _scenario.StartNodeAsync("tokyo", "osaka");
        await Scenario.WaitForAsync("\"taken\"", Tokyo("list", "--held", "--json"));
        await _scenario.ReadAsync("list", Tokyo("list", "--held"));
        _scenario.Seen.Add("show, damaged", $"exit code {(await Scenario.CcrctlAsync(Tokyo("show", action))).Code}");
        await _scenario.ReadAsync("check, damaged", Tokyo("check"));
        await _scenario.RunAsync("forget", Tokyo(["forget", action, "--json", .. Confirmed]));
        await tokyo.StopAsync();
        await _scenario.RunAsync("node reset", Osaka(["node", "reset", "tokyo", "--json", .. Confirmed]));
        await osaka.StopAsync();
        await ReadLogsAsync();

        _scenario.Seen.AssertContract("transactions.txt");
    }

    [Fact]
    public async Task Commands_for_certificates_keep_their_output()
    {
        await _scenario.RunAsync("node init", Osaka("node", "init", "osaka"));
        await _scenario.RunAsync("node init", Tokyo("node", "init", "tokyo", "--json"));
        await _scenario.RunAsync("node init, wrong name", Tokyo("node", "init", "No Name"));
        await _scenario.ReadAsync("node trust", Tokyo("node", "trust", _scenario.PathOf("osaka/tls/node.crt")));
        await _scenario.RunAsync("node renew", Tokyo("node", "renew", "--json"));
        await _scenario.ReadAsync("node certificates", Tokyo("node", "certificates"));
        await _scenario.RunAsync("node renew --activate", Tokyo("node", "renew", "--activate", "--json"));
        await _scenario.RunAsync("node distrust", Tokyo("node", "distrust", "osaka"));
        await _scenario.RunAsync("node distrust, not trusted", Tokyo("node", "distrust", "osaka"));

        _scenario.Seen.AssertContract("certificates.txt");
    }

    /// <summary>The commands work on a system image in the scratch directory, not on this machine.</summary>
    [Fact]
    [Needs("systemd-analyze")]
    public async Task Commands_for_system_services_keep_their_output()
    {
        string root = _scenario.PathOf("image");
        string units = Directory.CreateDirectory(Path.Combine(root, "etc/systemd/system")).FullName;
        await File.WriteAllTextAsync(
            Path.Combine(units, "ccr-manager.service"),
            "[Service]\nExecStart=/usr/lib/ccr/ccr-manager\n[Install]\nWantedBy=multi-user.target\n");

        await _scenario.ReadAsync("service status, stopped", "service", "status", "--root", root);
        await _scenario.RunAsync("service install, no name", "service", "install", "--root", root);
        await _scenario.RunAsync("service remove", "service", "remove", "--root", root, "--json");

        _scenario.Seen.AssertContract("system-services.txt");
    }

    public void Dispose() => _scenario.Dispose();

    private async Task CommitAsync()
    {
        await Scenario.WaitForAsync("osaka", Tokyo("locate", "osaka.files"));
        await _scenario.ReadAsync("locate", Tokyo("locate", "osaka.files"));
        await _scenario.RunAsync("locate, unknown", Tokyo("locate", "nothing"));
        string committed = await _scenario.RunAsync("run", Tokyo(
            "run", "tokyo.files:a write 1", "osaka.files:b write 1", "osaka.files:b add 1", "tokyo.files:a read",
            "--json"));
        await _scenario.ReadAsync("run, rolled back", Tokyo("run", "tokyo.files:a expect 7"));
        await Scenario.WaitForAsync("\"reason\"", Tokyo("rollbacks", "--json"));
        await _scenario.ReadAsync("rollbacks", Tokyo("rollbacks"));
        await _scenario.RunAsync("rollback, unknown", Tokyo("rollback", "9.9"));
        await _scenario.RunAsync("server gone, connected", Tokyo(["server", "gone", "tokyo.files", .. Confirmed]));
        await _scenario.RunAsync("run, wrong step", Tokyo("run", "tokyo.files:a fly"));
        await _scenario.ReadAsync("trace", Tokyo("trace", (string)JsonNode.Parse(committed)!["action"]!));
        await _scenario.RunAsync("trace, unknown", Tokyo("trace", "9.9"));
        await _scenario.RunAsync("show, wrong identifier", Tokyo("show", "what"));
        await _scenario.RunAsync("list, wrong limit", Tokyo("list", "--limit", "0"));
        await _scenario.ReadAsync("status", Tokyo("status"));
        _scenario.Seen.AddColumns("status", (await Scenario.CcrctlAsync(Tokyo("status"))).Output, "Server", "peer");
        await _scenario.ExitAsync("unknown command", "ccrctl", "nothing");

        RunningProgram byVariable = _scenario.Start(["ccrctl", "status"], "CCR_DATA=tokyo");
        _scenario.Seen.Add("status, node in CCR_DATA", $"exit code {await byVariable.ExitCodeAsync()}");
    }

    private async Task ReadLogsAsync()
    {
        await _scenario.ReadAsync("log dump", Tokyo("log", "dump"));
        await _scenario.ReadAsync("log dump", Osaka("log", "dump"));
        await _scenario.ReadAsync("log verify", Osaka("log", "verify"));

        string segment = _scenario.PathOf("osaka/log/records.00000000"), frames = _scenario.PathOf("frames.json");
        string decoded = await _scenario.RunAsync(
            "decode", "decode", "A20E800107A109800100810474657874", "--type", "CCR-Session", "--json");
        await _scenario.RunAsync("decode, not hexadecimal", "decode", "xyz");
        await File.WriteAllTextAsync(frames, decoded);
        await _scenario.RunAsync("encode", "encode", "--file", frames);
        await _scenario.RunAsync("encode, no input", "encode");

        await File.WriteAllBytesAsync(segment, new byte[new FileInfo(segment).Length]);
        await _scenario.ReadAsync("log verify, damaged", Osaka("log", "verify"));
        await _scenario.RunAsync("node new-log", Tokyo(["node", "new-log", .. Confirmed]));
    }

    private string[] Tokyo(params string[] arguments) => _scenario.At("tokyo", arguments);

    private string[] Osaka(params string[] arguments) => _scenario.At("osaka", arguments);
}
