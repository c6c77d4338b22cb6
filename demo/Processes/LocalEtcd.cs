using System.Diagnostics;

namespace Ccr.Demo;

/// <summary>Members of etcd on loopback, in a scratch directory. Root runs them as the user nobody.</summary>
internal sealed class LocalEtcd : IDisposable
{
    /// <summary>The member ends when its input does without a line, so it never outlives this process.</summary>
    private const string Guard = "exec 3<&0; (read -r x <&3 || kill -9 $$) >/dev/null 2>&1 & exec \"$@\"";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60), Pause = TimeSpan.FromMilliseconds(20);

    private static readonly string[] AsUser = Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        : [];

    private readonly string[] _through;
    private readonly int[] _peerPorts;
    private readonly ServiceProcess?[] _members;

    /// <param name="members">How many.</param>
    /// <param name="through">A command that enters a network namespace as an unprivileged user.</param>
    public LocalEtcd(int members, string[]? through = null)
    {
        _through = through ?? AsUser;
        Ports = [.. Enumerable.Range(0, members).Select(_ => KeptPort.Take())];
        _peerPorts = [.. Ports.Select(_ => KeptPort.Take())];
        _members = new ServiceProcess?[members];
        Folder = Run([.. _through, "mktemp", "-d", "/var/tmp/ccr-etcd-XXXXXX"]).Trim();
    }

    public string Folder { get; }

    /// <summary>Those for clients.</summary>
    public int[] Ports { get; }

    /// <summary>More flags of the members.</summary>
    public string[] Flags { get; set; } = [];

    public string Scheme { get; set; } = "http";

    public string Host { get; init; } = "127.0.0.1";

    public string Urls => string.Join(',', Ports.Select(port => $"{Scheme}://{Host}:{port}"));

    /// <summary>The index of the leader, while all members run.</summary>
    public int Leader => Array.FindIndex(
        Ctl("endpoint", "status").Split('\n'), line => line.Split(", ").Contains("true"));

    /// <summary>Starts the members that are down, and waits until they serve clients.</summary>
    public async Task StartAsync(CancellationToken cancellation = default)
    {
        int[] down = [.. Enumerable.Range(0, Ports.Length).Where(member => _members[member] is null)];
        Array.ForEach(down, Start);
        long since = Stopwatch.GetTimestamp();
        foreach (int member in down)
        {
            while (Transport.NodeFiles.ReadText(LogOf(member)) is var log
                && !log.Contains("ready to serve client requests", StringComparison.Ordinal))
            {
                if (_members[member]!.HasExited || Stopwatch.GetElapsedTime(since) > StartLimit)
                {
                    throw new DemoFailedException($"etcd did not start. Is the package etcd-server installed?\n{log}");
                }

                await Task.Delay(Pause, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>kill -9.</summary>
    public void Kill(int member)
    {
        if (Interlocked.Exchange(ref _members[member], null) is { } process)
        {
            process.Input.WriteLine();
            process.Dispose();
        }
    }

    /// <summary>Runs etcdctl, and returns its output.</summary>
    public string Ctl(params string[] arguments) => CtlAt(Urls, arguments);

    /// <summary>Saves a snapshot of the first member.</summary>
    public void Save(string snapshot) => CtlAt(Urls.Split(',')[0], ["snapshot", "save", snapshot]);

    /// <summary>Kills all members, and gives them a snapshot. The same flags keep even the cluster's ID.</summary>
    public void Restore(string snapshot, params string[] flags)
    {
        for (int member = 0; member < Ports.Length; member++)
        {
            Kill(member);
            Directory.Delete(Path.Combine(Folder, $"m{member}"), recursive: true);
            Ctl(["snapshot", "restore", snapshot, .. IdentityOf(member), .. flags]);
        }
    }

    public void Dispose()
    {
        Enumerable.Range(0, Ports.Length).ToList().ForEach(Kill);
        Directory.Delete(Folder, recursive: true);
    }

    private static string Run(string[] command)
    {
        using Process process = Process.Start(new ProcessStartInfo("sh", ["-c", "exec \"$@\" 2>&1", "sh", .. command])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = "/",
        })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw new DemoFailedException($"{string.Join(' ', command)}: {output}");
    }

    private string CtlAt(string urls, string[] arguments) => Run(
        [.. _through, "etcdctl", "--endpoints", urls, "--dial-timeout=30s", "--command-timeout=30s", .. arguments]);

    private void Start(int member)
    {
        string url = Urls.Split(',')[member];
        File.Delete(LogOf(member));
        _members[member] = ServiceProcess.Start(
            [
                "sh", "-c", Guard, "sh", .. _through, "etcd", .. IdentityOf(member),
                "--listen-peer-urls", PeerOf(member),
                "--listen-client-urls", url, "--advertise-client-urls", url, "--pre-vote", .. Flags,
            ],
            null,
            LogOf(member));
    }

    private string[] IdentityOf(int member) =>
    [
        "--name", $"m{member}", "--data-dir", Path.Combine(Folder, $"m{member}"),
        "--initial-advertise-peer-urls", PeerOf(member),
        "--initial-cluster", string.Join(',', Ports.Select((_, i) => $"m{i}={PeerOf(i)}")),
    ];

    private string PeerOf(int member) => $"http://127.0.0.1:{_peerPorts[member]}";

    private string LogOf(int member) => Path.Combine(Folder, $"m{member}.txt");
}
