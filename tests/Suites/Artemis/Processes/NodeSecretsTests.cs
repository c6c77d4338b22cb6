using System.Net.Sockets;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>The program runs as the node's user, and still must not read the node's keys and passwords.</summary>
[Trait("Category", "Integration")]
public sealed class NodeSecretsTests
{
    [Fact]
    public async Task The_program_reads_no_secret_and_reaches_a_new_socket()
    {
        using Work data = new();
        NodeLayout node = new(data.Folder);
        node.Tls.Create(NodeName.Parse("tokyo"), group: null, DateTimeOffset.UtcNow);
        data.Write("databases.json", "a password");
        data.Write("peers", "no secret");
        await using Scripted script = new() { Node = node.Root };
        await script.StartAsync($"""
            import glob
            def readable(): return [os.path.basename(path) for path in glob.glob("{node.Root}/**", recursive=True)
                                    if os.path.isfile(path) and open(path).read()]
            """);
        Assert.Equal("['peers']", await script.AskAsync("readable()"));

        foreach (string path in new[] { node.DatabasesFile, Path.Combine(node.Root, "cluster.json") })
        {
            data.Write("fresh", "another password");
            File.Move(Path.Combine(node.Root, "fresh"), path, overwrite: true);
            await Until.TrueAsync(
                () => FileState.Behind($"/proc/{script.Program.Pid}/root{path}") is { IsPlain: false }, "it is hidden");
        }

        using Socket manager = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(node.ManagerSocket));
        manager.Listen();
        Assert.Equal("['peers']", await script.AskAsync("readable()"));
        Assert.Equal("0", await script.AskAsync($"socket.socket(socket.AF_UNIX).connect_ex('{node.ManagerSocket}')"));
    }
}
