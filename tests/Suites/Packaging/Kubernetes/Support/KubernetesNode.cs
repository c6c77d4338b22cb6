using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Kubernetes;

/// <summary>The node of eng/kubernetes/node.sh. It starts when the first test needs it.</summary>
public class KubernetesNode : IAsyncLifetime
{
    private static readonly TimeSpan CommandLimit = TimeSpan.FromMinutes(4);

    private readonly string _state = $"/var/tmp/ccr-k8s-{Guid.NewGuid().ToString("N")[..8]}";
    private readonly HashSet<string> _loaded = [];
    private TestProcess? _node;

    private string[] Script => [Path.Combine(ThisBuild.RepositoryRoot, "eng/kubernetes/node.sh"), _state];

    /// <summary>Returns the image's archive. See images.sh for the names.</summary>
    public static async Task<string> BuildAsync(string image)
    {
        await TestProcess.RunAsync(Path.Combine(ThisBuild.RepositoryRoot, "eng/kubernetes/images.sh"), image);
        return Path.Combine(ThisBuild.Artifacts, "images", $"{image.Split('=')[0]}.tar");
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
        {
            _node.Input.Close();
            await _node.ExitCodeAsync(CommandLimit);
            _node.Dispose();
            Directory.Delete(_state, recursive: true);
        }
    }

    /// <summary>Starts the node if necessary, and gives it these images.</summary>
    public async Task LoadAsync(params string[] images)
    {
        if (!Directory.Exists("/sys/fs/cgroup/memory"))
        {
            throw new MissingPrerequisiteException("cgroup v1", "boot with systemd.unified_cgroup_hierarchy=0");
        }

        string[] added = [.. images.Prepend("pause").Where(_loaded.Add)];
        List<string> archives = [];
        foreach (string image in added)
        {
            archives.Add(await BuildAsync(image));
        }

        if (_node is null)
        {
            _node = new TestCommand([.. Script, "run"]) { Pipes = Pipes.All }.Start();
            await _node.ExpectLineAsync("ready", CommandLimit);
        }

        await Task.WhenAll(archives.Select(archive => TestProcess.RunAsync([.. Script, "load", archive])));
    }

    /// <summary>Runs a script on the node, in the root of the repository. Returns its trimmed output.</summary>
    public async Task<string> RunAsync(string script) => (await TryAsync(script, expected: 0)).Output.Trim();

    public Task<ProcessResult> TryAsync(string script, int? expected = null) =>
        new TestCommand([.. Script, "in", "bash", "-ec", script])
        {
            Directory = ThisBuild.RepositoryRoot,
            Limit = CommandLimit,
            Input = "",
        }.RunAsync(expected);

    /// <summary>A client whose connections begin on the node. It needs IP addresses.</summary>
    public HttpClient NewHttpClient() => new(new SocketsHttpHandler
    {
        UseProxy = false,
        PooledConnectionLifetime = TimeSpan.FromSeconds(2),
        ConnectTimeout = TimeSpan.FromSeconds(5),
        ConnectCallback = async (to, cancel) =>
        {
            Socket socket = await Task.Factory.StartNew(
                NewSocket, cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            await socket.ConnectAsync(IPAddress.Parse(to.DnsEndPoint.Host), to.DnsEndPoint.Port, cancel);
            return new NetworkStream(socket, ownsSocket: true);
        },
    });

    /// <summary>Moves its thread into the node's network namespace, so it needs one of its own.</summary>
    private Socket NewSocket()
    {
        using SafeFileHandle network = File.OpenHandle($"/proc/{File.ReadAllText($"{_state}/pid").Trim()}/ns/net");
        return setns(network, 0) == 0
            ? new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
            : throw new IOException($"setns: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [DllImport("libc", SetLastError = true)]
    private static extern int setns(SafeFileHandle file, int kind);
}
