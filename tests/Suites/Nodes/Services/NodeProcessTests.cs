using System.Net;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Services.Tests;

/// <summary><c>ccr up</c>: whole nodes, one process each.</summary>
public sealed class NodeProcessTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-up-");

    [Fact]
    public async Task Two_nodes_learn_of_each_other_and_find_each_others_Servers()
    {
        using TestProcess tokyo = Up("--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0");
        string address = AddressIn(await tokyo.PrintsAsync("CCR Manager"));
        using TestProcess osaka = Up(
            "--node", "osaka", "--data", "osaka", "--listen", "127.0.0.1:0", "--peer", "tokyo=" + address);
        await osaka.PrintsAsync("Ctrl-C");
        await using LocationClient atOsaka = await ConnectAsync("osaka");
        await using LocationClient atTokyo = await ConnectAsync("tokyo");

        // Only osaka was told of a peer; tokyo learns of it by osaka's announcement.
        Assert.Equal("osaka", (await FindAsync(atTokyo, "osaka.files")).Node.Value);
        Assert.Equal("tokyo", (await FindAsync(atOsaka, "tokyo.files")).Node.Value);

        tokyo.Signal("INT");
        osaka.Signal("TERM");
        Assert.Equal("Node tokyo has stopped.", await tokyo.PrintsAsync("Node"));
        Assert.Equal(0, (await tokyo.WaitAsync()).ExitCode);
        Assert.Equal(0, (await osaka.WaitAsync()).ExitCode);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_node_that_starts_again_has_its_next_epoch_and_its_old_address()
    {
        using TestProcess first = Up("--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0");
        Assert.Equal("Node tokyo is up, epoch 1.", await first.PrintsAsync("Node"));
        string address = AddressIn(await first.PrintsAsync("CCR Manager"));
        first.Signal("KILL");
        await first.WaitAsync();

        using TestProcess second = Up("--node", "tokyo", "--data", "tokyo");
        Assert.Equal("Node tokyo is up, epoch 2.", await second.PrintsAsync("Node"));
        Assert.Equal(address, AddressIn(await second.PrintsAsync("CCR Manager")));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_port_that_another_starting_node_has_chosen_is_left_to_it()
    {
        List<Socket> chosen = [];
        for (int port = 7400; port < 7420; port++)
        {
            Socket claim = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            chosen.Add(claim);
            try
            {
                claim.Bind(new UnixDomainSocketEndPoint($"\0ccr-up-{port}"));
            }
            catch (SocketException)
            {
                // A node of another test has it: that is as good.
            }
        }

        using TestProcess node = Up("--node", "tokyo", "--data", "tokyo");
        string address = AddressIn(await node.PrintsAsync("CCR Manager"));
        Assert.InRange(IPEndPoint.Parse(address).Port, 7420, 7499);
        chosen.ForEach(claim => claim.Dispose());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_folder_in_use_and_a_taken_port_are_said_in_one_sentence()
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        using TestProcess first = Up("--node", "tokyo", "--data", "tokyo", "--listen", "127.0.0.1:0");
        await first.PrintsAsync("Ctrl-C");

        string port = taken.LocalEndpoint.ToString()!;
        const int canPass = 1; // whoever starts services again tries it again
        await AssertEndsAsync(
            canPass, $"already run by process {first.Id}", "--node", "tokyo", "--data", "tokyo");
        await AssertEndsAsync(
            canPass, "another process listens there", "--node", "osaka", "--data", "osaka", "--listen", port);
    }

    [Fact]
    [Needs("Linux")]
    public Task A_folder_that_is_not_there_yet_is_tried_again() =>
        AssertEndsAsync(1, "cannot be written", "--node", "tokyo", "--data", "/proc/none");

    [Fact]
    [Trait("Category", "Integration")]
    public async Task What_it_prints_for_copying_means_to_a_shell_what_it_says()
    {
        using TestProcess node = Up("--node", "tokyo", "--data", "my data; echo x", "--listen", "127.0.0.1:0");
        string socket = await node.PrintsAsync("for programs");
        Assert.Equal("./ccr ctl --data 'my data; echo x' status", await node.PrintsAsync("./ccr ctl"));
        string path = socket["for programs".Length..socket.IndexOf(" (Ccr", StringComparison.Ordinal)].Trim();
        await using CcrClient client = await CcrClient.ConnectAsync(path);
        await using AtomicAction action = await client.OpenAsync();
        Assert.True((await action.TransCloseAsync()).IsCommitted);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("'Tokyo' is not a node name", "--node", "Tokyo", "--data", "x")]
    [InlineData("without certificates", "--node", "tokyo", "--data", "x", "--listen", "0.0.0.0:7400")]
    [InlineData("'osaka:7400' is not a valid peer", "--node", "tokyo", "--data", "x", "--peer", "osaka:7400")]
    [InlineData("'Osaka' is not a node name", "--node", "tokyo", "--data", "x", "--peer", "Osaka=127.0.0.1:7400")]
    [InlineData("'group' is not a valid access setting", "--node", "tokyo", "--data", "x", "--access", "group")]
    [InlineData("no such group", "--node", "tokyo", "--data", "x", "--access", "group=no-such-group")]
    public Task What_cannot_be_run_is_said_in_one_sentence(string sentence, params string[] args) =>
        AssertRefusedAsync(sentence, args);

    public void Dispose() => _folder.Delete(recursive: true);

    private static string AddressIn(string line) => line.Split(' ')[^1];

    private TestProcess Up(params string[] args) =>
        RunningProgram.Start("ccr-node", _folder.FullName, ["up", .. args]);

    private Task<LocationClient> ConnectAsync(string node) =>
        LocationClient.ConnectAsync("unix:" + new NodeLayout(Path.Combine(_folder.FullName, node)).LocationSocket);

    private static async Task<Place> FindAsync(LocationClient client, string server) =>
        ((PlaceFound)await Wait.UntilAsync(
            () => client.LookUpAsync(server, fresh: true), answer => answer is PlaceFound)).Place;

    private Task AssertRefusedAsync(string sentence, params string[] args) => AssertEndsAsync(2, sentence, args);

    private async Task AssertEndsAsync(int expected, string sentence, params string[] args)
    {
        using TestProcess node = Up(args);

        (int code, _, string error) = await node.WaitAsync();

        Assert.Equal(expected, code);
        Assert.Contains(sentence, error, StringComparison.Ordinal);
        Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }
}
