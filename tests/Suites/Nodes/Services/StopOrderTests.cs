using System.Net.Sockets;
using System.Text;

namespace Ccr.Services.Tests;

/// <summary>A shutdown stops units in the reverse of their start order, and the manager has to go first.</summary>
[Trait("Category", "Integration")]
public sealed class StopOrderTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-order-");

    [Theory]
    [InlineData("ccr-files")]
    [InlineData("ccr-location")]
    public async Task A_Server_starts_before_the_manager_and_is_ready_without_it(string program)
    {
        Assert.Contains($"{program}.service", Units("ccr-manager", "After"));
        Assert.DoesNotContain("ccr-manager.service", Units(program, "After"));
        Assert.Empty(Units("ccr-manager", "Requires")); // recovery does not depend on a Server's start

        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        string notify = Path.Combine(_folder.FullName, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(notify));
        using TestProcess server = RunningProgram.Start(
            program, _folder.FullName, ["--node", "tokyo", "--data", "tokyo"], ("NOTIFY_SOCKET", notify));
        byte[] bytes = new byte[100];
        int count = await systemd.ReceiveAsync(bytes, SocketFlags.None, Wait.Token());
        Assert.Equal("READY=1", Encoding.ASCII.GetString(bytes, 0, count));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static IEnumerable<string> Units(string program, string setting) =>
        File.ReadLines(Path.Combine(ThisBuild.RepositoryRoot, "deploy", $"{program}.service"))
            .Where(line => line.StartsWith($"{setting}=", StringComparison.Ordinal))
            .SelectMany(line => line[(setting.Length + 1)..].Split(' '));
}
