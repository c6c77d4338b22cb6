using System.Diagnostics;
using Ccr.Artemis;
using Ccr.Contract.Support;

namespace Ccr.Contract;

/// <summary>Exit codes, columns and JSON fields of the commands for checkpoints.</summary>
[Needs("checkpoints")]
[Trait("Category", "Integration")]
public sealed class ArtemisOutputTests : IDisposable
{
    private readonly Scenario _scenario = new();

    private GroupFolder Group => new(_scenario.PathOf("a"), "idle");

    [Fact]
    public async Task Commands_for_checkpoints_keep_their_output()
    {
        RunningProgram run = _scenario.Start(
        [
            "ccrctl", .. Artemis("run", "--group", "idle", "--door", $"{_scenario.AddressOf("door")}=idle:8080"),
            "--", "sh", "-c", "exec </dev/null >/dev/null 2>&1; touch started; exec sleep 600",
        ]);
        await WaitAsync(run, () => File.Exists(_scenario.PathOf("started")) && Group.Member is not null);
        await _scenario.RunAsync("artemis checkpoint", Artemis("checkpoint", "idle", "--json"));
        await Scenario.WaitForAsync("\"connections\": 0", Artemis("list", "--json"));
        await _scenario.ReadAsync("artemis list", Artemis("list"));
        await _scenario.ReadAsync("artemis verify", Artemis("verify", "idle"));
        await _scenario.ReadAsync("artemis verify --restore", Artemis("verify", "idle", "--restore"));
        await _scenario.RunAsync("artemis remove, running", Artemis("remove", "idle"));
        Kill();
        _scenario.Seen.Add("artemis run, program killed", $"exit code {await run.ExitCodeAsync()}");
        await _scenario.RunAsync("artemis checkpoint, not running", Artemis("checkpoint", "idle"));

        RunningProgram restart = _scenario.Start(["ccrctl", .. Artemis("restart", "idle", "--json")]);
        await WaitAsync(restart, () => restart.Output.Contains("}\n", StringComparison.Ordinal));
        _scenario.Seen.AddJson("artemis restart", restart.Output.Split('\n').Single(line => line.StartsWith('{')));
        Kill();
        _scenario.Seen.Add("artemis restart, program killed", $"exit code {await restart.ExitCodeAsync()}");

        await DamagePageAsync();
        await _scenario.ReadAsync("artemis verify, damaged", Artemis("verify", "idle"));
        await _scenario.RunAsync("artemis remove", Artemis("remove", "idle", "--json"));
        await _scenario.RunAsync("artemis verify, unknown", Artemis("verify", "idle"));
        await _scenario.RunAsync("artemis witness, no node", "artemis", "witness");

        _scenario.Seen.AssertContract("artemis.txt");
    }

    public void Dispose()
    {
        Kill();
        _scenario.Dispose();
    }

    private static async Task WaitAsync(RunningProgram program, Func<bool> condition)
    {
        await Until.TrueAsync(() => program.HasExited || condition(), "the program runs", limitMs: 120_000);
        Assert.False(program.HasExited, program.Output);
    }

    private async Task DamagePageAsync()
    {
        string segment = Directory.GetFiles(Group.Root, "*.segment", SearchOption.AllDirectories).Order().First();
        byte[] bytes = await File.ReadAllBytesAsync(segment);
        bytes[bytes.Length / 2] ^= 0xff;
        await File.WriteAllBytesAsync(segment, bytes);
    }

    private void Kill()
    {
        if (Group.Exists && Group.Member is { } id)
        {
            using Process program = Process.GetProcessById(id);
            program.Kill();
        }
    }

    private string[] Artemis(string command, params string[] arguments) =>
        ["artemis", command, "--dir", _scenario.PathOf("a"), .. arguments];
}
