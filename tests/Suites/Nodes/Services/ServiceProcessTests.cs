using System.Net.Sockets;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Services.Tests;

/// <summary>The three services as processes of their own: configuration, systemd, signals, exit codes.</summary>
[Needs("Linux")]
public sealed class ServiceProcessTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-svc-");

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_service_takes_its_configuration_tells_systemd_and_stops_cleanly_on_SIGTERM()
    {
        string config = Path.Combine(_folder.FullName, "node.json");
        NodeLayout layout = new(Path.Combine(_folder.FullName, "tokyo"));
        await File.WriteAllTextAsync(config, $$"""{ "Node": "nara", "Data": "{{layout.Root}}", "Location": {} }""");
        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        string notify = Path.Combine(_folder.FullName, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(notify));

        using TestProcess location = Start(
            "ccr-location", ["--config", config], ("NOTIFY_SOCKET", notify), ("CCR_NODE", "tokyo"),
            ("CCR_LOCATON__CACHEMS", "1"));
        Assert.Equal("READY=1", await ReceiveAsync(systemd));
        await using (LocationClient client = await LocationClient.ConnectAsync("unix:" + layout.LocationSocket))
        {
            Assert.IsType<PlaceRegistered>(await client.RegisterAsync(LocationClient.At("tokyo", "accounts", 1)));
        }

        using TestProcess second = Start("ccr-location", ["--node", "tokyo", "--data", layout.Root]);
        (int code, _, string refusal) = await second.WaitAsync();
        Assert.Contains($"already run by process {location.Id}", refusal, StringComparison.Ordinal);
        Assert.Equal(1, code); // that can pass: the other one stops

        location.Signal("TERM");
        Assert.Equal("STOPPING=1", await ReceiveAsync(systemd));
        (int stopped, _, string said) = await location.WaitAsync();
        Assert.Equal(0, stopped);
        Assert.Contains(
            "CCR_LOCATON__CACHEMS sets nothing: did you mean CCR_LOCATION__CACHEMS?", said, StringComparison.Ordinal);
        Assert.False(File.Exists(layout.LocationSocket));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("has no data directory", "--node", "tokyo")]
    [InlineData("without certificates", "--node", "tokyo", "--data", "DIR", "--listen", "0.0.0.0:0")]
    [InlineData("'abc'", "--node", "tokyo", "--data", "DIR", "--cachems", "abc")]
    [InlineData("There is no setting 'cache'", "--node", "tokyo", "--data", "DIR", "--cache", "1")]
    [InlineData("does not exist", "--config", "DIR/none.json")]
    [InlineData("no such group", "--node", "tokyo", "--data", "DIR", "--access:group", "no-such-group")]
    [InlineData("no setting 'serves' in Access", "--node", "tokyo", "--data", "DIR", "--access:serves", "root")]
    [InlineData("log level 'Informaton'", "--node", "tokyo", "--data", "DIR", "--Logging:LogLevel:Ccr", "Informaton")]
    public Task What_a_service_cannot_serve_is_one_sentence_and_exit_code_2(string sentence, params string[] args) =>
        AssertRefusedAsync("ccr-location", sentence, args);

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("ccr-manager", "without certificates", "--listen", "0.0.0.0:0")]
    [InlineData("ccr-files", "without certificates", "--listen", "0.0.0.0:0")]
    [InlineData("ccr-files", "'7001' is not a valid listen address: write HOST:PORT", "--listen", "7001")]
    [InlineData("ccr-location", "'7001' is not a valid listen address: write HOST:PORT", "--listen", "7001")]
    [InlineData("ccr-files", "'7001' is not a valid listen address", "--listen", "7001", "--check-config")]
    [InlineData("ccr-manager", "set Access:Group", "--access:resolve", "root")]
    [InlineData("ccr-files", "no such user", "--access:group", "root", "--access:begin", "no-such-user")]
    public Task So_it_is_for_the_others(string name, string sentence, params string[] args) =>
        AssertRefusedAsync(name, sentence, ["--node", "tokyo", "--data", "DIR", .. args]);

    [Fact]
    public Task A_manager_whose_folder_lies_in_memory_is_not_started_again() => AssertRefusedAsync(
        "ccr-manager", "is in memory", ["--node", "tokyo", "--data", Path.Combine("/dev/shm", _folder.Name)]);

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_manager_in_another_nodes_folder_is_not_started_again()
    {
        string[] data = ["--data", "DIR", "--listen", "127.0.0.1:0"];
        using (TestProcess tokyo = Start("ccr-manager", [.. data.Select(InFolder), "--node", "tokyo"]))
        {
            await Wait.UntilAsync(
                () => Task.FromResult(File.Exists(new NodeLayout(_folder.FullName).ManagerSocket)), there => there);
        }

        await AssertRefusedAsync("ccr-manager", "is that of node tokyo", [.. data, "--node", "osaka"]);
    }

    [Fact]
    public async Task A_manager_says_when_it_is_ready_and_stops_cleanly_on_SIGINT()
    {
        NodeLayout layout = new(Path.Combine(_folder.FullName, "tokyo"));
        string[] args = ["--node", "tokyo", "--data", layout.Root];
        using Socket systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        string notify = Path.Combine(_folder.FullName, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(notify));
        using TestProcess manager = Start("ccr-manager", args, ("NOTIFY_SOCKET", notify));
        Assert.Equal("READY=1", await ReceiveAsync(systemd));
        Assert.NotNull(NodeLayout.ReadAddress(layout.ManagerAddressFile));

        manager.Signal("INT");

        Assert.Equal(0, (await manager.WaitAsync()).ExitCode);
    }

    public void Dispose()
    {
        _folder.Delete(recursive: true);
        DirectoryInfo inMemory = new(Path.Combine("/dev/shm", _folder.Name));
        if (inMemory.Exists)
        {
            inMemory.Delete(recursive: true);
        }
    }

    private string InFolder(string argument) => argument.Replace("DIR", _folder.FullName, StringComparison.Ordinal);

    private TestProcess Start(string name, string[] args, params (string Name, string Value)[] environment) =>
        RunningProgram.Start(name, _folder.FullName, args, environment);

    private async Task AssertRefusedAsync(string name, string sentence, string[] args)
    {
        using TestProcess program = Start(name, [.. args.Select(InFolder)]);

        (int code, _, string error) = await program.WaitAsync();

        Assert.Equal(2, code);
        Assert.Contains(sentence, error, StringComparison.Ordinal);
        Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    private static async Task<string> ReceiveAsync(Socket socket)
    {
        byte[] octets = new byte[100];
        int count = await socket.ReceiveAsync(octets, SocketFlags.None, Wait.Token());
        return Encoding.ASCII.GetString(octets, 0, count);
    }
}
