using System.Text.Json.Nodes;
using Ccr.Client;

namespace Ccr.Ccrctl.Tests;

/// <summary>How two nodes come to trust each other, as an operator does it (SEM-23).</summary>
public sealed class CertificateTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccrctl-");
    private readonly Shell _shell = new();

    private string Tokyo => Path.Combine(_folder.FullName, "tokyo");

    private string Osaka => Path.Combine(_folder.FullName, "osaka");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_certificate_is_made_carried_over_trusted_and_distrusted()
    {
        await RunAsync(Tokyo, "node", "init", "tokyo");
        await RunAsync(Osaka, "node", "init", "osaka");
        string certificate = new NodeLayout(Osaka).Tls.NodeCertificate;
        string fingerprint = (await JsonAsync(Osaka, "node", "certificates"))[0]!["sha256"]!.GetValue<string>();
        Assert.Contains(fingerprint, _shell.Output.ToString(), StringComparison.Ordinal); // init has printed it

        await RunAsync(Tokyo, "node", "trust", certificate);
        JsonArray known = await JsonAsync(Tokyo, "node", "certificates");
        Assert.Equal(["tokyo", "osaka"], known.Select(one => one!["node"]!.GetValue<string>()));
        Assert.Equal(fingerprint, known[1]!["sha256"]!.GetValue<string>());

        await RunAsync(Tokyo, "node", "distrust", "osaka");
        Assert.Single(await JsonAsync(Tokyo, "node", "certificates"));
        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync("--data", Tokyo, "node", "distrust", "osaka"));
    }

    [Theory]
    [InlineData("init tokyo", "tls/node.crt")]
    [InlineData("renew", "tls/next/node.crt")]
    public async Task A_terminal_gets_the_full_path_of_a_certificate_elsewhere(string command, string file)
    {
        await (command == "renew" ? RunAsync(Tokyo, "node", "init", "tokyo") : Task.CompletedTask);

        await _shell.AnswerAsync("", ["--data", Tokyo, "node", .. command.Split(' ')]);

        Assert.Contains(
            $"certificate  {Path.GetFullPath(file, Tokyo)}", _shell.Output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_that_others_trust_is_not_replaced()
    {
        await RunAsync(Tokyo, "node", "init", "tokyo");
        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync("--data", Tokyo, "node", "init", "tokyo"));
        Assert.Contains("A certificate already exists", _shell.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("init ccr-0")]
    [InlineData("certificates")]
    [InlineData("renew")]
    public async Task A_shared_certificate_is_not_managed_here(string command)
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.CreateSubdirectory("tokyo/tls").FullName, "tls.crt"), "");

        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync(["--data", Tokyo, "node", .. command.Split(' ')]));

        Assert.Contains("has a shared certificate", _shell.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_nodes_folder_is_made_for_its_owner_alone()
    {
        await RunAsync(Tokyo, "node", "init", "tokyo");
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(Tokyo));
        }
    }

    private async Task RunAsync(string data, params string[] args)
    {
        int code = await _shell.RunAsync(["--data", data, .. args]);
        Assert.True(code == ExitCodes.Done, _shell.Error.ToString());
    }

    private static async Task<JsonArray> JsonAsync(string data, params string[] args)
    {
        Shell shell = new();
        Assert.Equal(ExitCodes.Done, await shell.RunAsync(["--json", "--data", data, .. args]));
        return JsonNode.Parse(shell.Output.ToString())!.AsArray();
    }
}
