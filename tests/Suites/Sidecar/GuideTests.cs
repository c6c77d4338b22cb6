using System.Net.Sockets;
using System.Text;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Sidecar.Tests;

/// <summary>The guide's commands work, and its code is that of the samples.</summary>
[Trait("Category", "Integration")]
public sealed class GuideTests
{
    private const string Guide = "docs/sidecar/getting-started.md";

    [Fact]
    public void The_code_is_taken_from_the_samples()
    {
        var pieces = ManualPage.PiecesOf(Guide).Where(piece => piece.Language is "js" or "python").ToArray();

        Assert.NotEmpty(pieces);
        Assert.All(pieces, piece => Assert.Contains(
            string.Join('\n', piece.Lines), ManualPage.Read(piece.SetUp["from ".Length..]), StringComparison.Ordinal));
    }

    /// <summary>Under root, nobody runs it, with a copy of the sidecar that this user can read.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task The_trial_needs_no_root_and_keeps_only_the_first_sale()
    {
        using ClientFolder folder = new(sources: []);
        await TestProcess.RunAsync("cp", "-RL", Path.GetDirectoryName(SidecarProcess.Program)!, folder.PathOf("bin"));
        string script = $"""
            trap 'kill $(jobs -p) 2>&- || true; pg_ctl stop -D trial -m immediate >&- 2>&- || true' EXIT
            export PATH=$PWD/bin:$PATH HOME=$PWD TMPDIR=$PWD Sidecar__PostgreSql={KeptPort.Take()}
            {Piece("initdb").Replace("=5499", $"={KeptPort.Take()}")}
            """;
        string[] words = ["bash", "-ec", script];
        if (Environment.IsPrivilegedProcess)
        {
            await TestProcess.RunAsync("chown", "-R", "65534", folder.PathOf(""));
            words = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", .. words];
        }

        ProcessResult result = await folder.Command(words).RunAsync();

        Assert.Contains("duplicate key", result.Error);
        Assert.Equal(["1"], result.Output.Split('\n').Where(line => line is "1" or "2"));
    }

    /// <summary>The test stands for systemd. The packaging tests run all commands under a real one.</summary>
    [Fact]
    public async Task The_unit_starts_with_the_guides_grants_and_settings_and_commits_a_sale()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string[] databases = ["orders", "stock"];
        await server.ExecuteAsync("CREATE ROLE shop LOGIN PASSWORD 'secret'");
        foreach (string database in databases)
        {
            await server.ExecuteAsync($"CREATE DATABASE {database}");
            await server.ExecuteAsync("CREATE TABLE sales (id uuid); GRANT INSERT ON sales TO shop", database);
            await server.ExecuteAsync(Piece("GRANT").Replace("orders", database), database);
        }

        DirectoryInfo folder = Directory.CreateTempSubdirectory("ccr-guide-");
        try
        {
            await File.WriteAllTextAsync(
                $"{folder}/shop.json",
                Piece("Password=").Replace("=5432", $"={server.Port}").Replace(":9090", $":{KeptPort.Take()}"));
            using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            systemd.Bind(new UnixDomainSocketEndPoint($"{folder}/notify"));
            using TestProcess sidecar = new TestCommand(
                ["env", Here(Unit("Environment")), .. Here(Unit("ExecStart")).Split(' ')])
            {
                Environment = new()
                {
                    ["NOTIFY_SOCKET"] = $"{folder}/notify",
                    ["TMPDIR"] = folder.FullName,
                    ["Sidecar__PostgreSql"] = $"{KeptPort.Take()}",
                },
            }.Start();
            byte[] state = new byte[100];
            int count = await systemd.ReceiveAsync(state, SocketFlags.None, Wait.Token());
            Assert.Equal(("notify", "READY=1"), (Unit("Type"), Encoding.ASCII.GetString(state, 0, count)));

            string sale = Here(Piece("$SALE")).Replace("runuser -u www-data -- ccr-sidecar", SidecarProcess.Program);
            await new TestCommand("bash", "-ec", sale)
            {
                Limit = Wait.Limit,
                Environment = new()
                {
                    ["PATH"] = $"{PostgreSqlPrograms.Directory}:{Environment.GetEnvironmentVariable("PATH")}",
                },
            }.RunAsync();
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        foreach (string database in databases)
        {
            Assert.Equal("1", await server.ScalarAsync("SELECT count(*) FROM sales", database));
        }

        string Here(string text) => text.Replace("%i", "shop").Replace("/run/ccr-sidecar/shop", folder.FullName)
            .Replace("/etc/ccr/sidecar", folder.FullName).Replace("/usr/lib/ccr/ccr-sidecar", SidecarProcess.Program);
    }

    [Theory]
    [InlineData("NoNewPrivileges")]
    [InlineData("PrivateTmp")]
    [InlineData("ProtectHome")]
    [InlineData("ProtectSystem")]
    [InlineData("UMask")]
    [InlineData("RestartPreventExitStatus")]
    public void The_unit_is_hardened_like_the_managers(string setting) =>
        Assert.Equal(Unit(setting, "ccr-manager"), Unit(setting));

    private static string Piece(string words) => ManualPage.PiecesOf(Guide)
        .Select(piece => string.Join('\n', piece.Lines)).First(text => text.Contains(words, StringComparison.Ordinal));

    private static string Unit(string setting, string unit = "ccr-sidecar@") =>
        ManualPage.Read($"deploy/{unit}.service").Split('\n')
            .Single(line => line.StartsWith($"{setting}=", StringComparison.Ordinal))[(setting.Length + 1)..];
}
