using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.Demo;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Support;

/// <summary>
/// A node that is lost as a whole: its manager, its Location Server, what runs or keeps a group on it, and its disk. It
/// speaks TLS with the others, as nodes of several machines do.
/// </summary>
internal sealed partial class Machine : IAsyncDisposable
{
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _disk;
    private readonly string _work;
    private readonly List<ServiceProcess> _services = [];
    private TestProcess? _serving;

    /// <param name="name">The node's name.</param>
    /// <param name="work">Where the program works.</param>
    internal Machine(string name, string work)
    {
        _disk = Directory.CreateTempSubdirectory("ccr-m");
        _work = work;
        Name = name;
        Node = new NodeLayout(In("d"));
        Node.Prepare();
        Node.Tls.Create(NodeName.Parse(name), group: null, DateTimeOffset.UtcNow);
        Group = new GroupFolder(In("a"), "p");
    }

    internal string Name { get; }

    internal GroupFolder Group { get; }

    /// <summary>The release whose programs it starts from now on; null: this version.</summary>
    internal Release? Release { get; set; }

    /// <summary>What its processes have said.</summary>
    internal string Said => string.Join('\n', _disk.EnumerateFiles("*.txt").Concat(
            Group.Exists ? new DirectoryInfo(Group.Root).EnumerateFiles("server.log") : [])
        .SelectMany(file => File.ReadLines(file.FullName).TakeLast(5).Prepend($"--- {Name} {file.Name}")));

    /// <summary>A fence command that succeeds only when it is lost. A busy machine can be silent too.</summary>
    internal string Fence => $"test ! -e {_disk.FullName}";

    private NodeLayout Node { get; }

    /// <summary>Starts the node's services.</summary>
    /// <param name="peer">A node that it knows; null: the first one.</param>
    /// <param name="failpoint">Where its manager kills itself; null: nowhere.</param>
    /// <param name="also">A second one that it knows.</param>
    internal async Task StartAsync(Machine? peer, string? failpoint = null, Machine? also = null)
    {
        string[] common = ["--node", Name, "--data", Node.Root];
        List<string> knows = [];
        foreach (Machine other in new[] { peer, also }.OfType<Machine>())
        {
            Node.Tls.Trust(other.Node.Tls.NodeCertificate).Dispose();
            other.Node.Tls.Trust(Node.Tls.NodeCertificate).Dispose();
            knows.AddRange("--peer", $"{other.Name}={NodeLayout.ReadAddress(other.Node.ManagerAddressFile)}");
        }

        string[] manager = [.. CommandOf("manager"), .. common, .. knows];
        _services.Add(ServiceProcess.Start(manager, failpoint, In("manager.txt")));
        _services.Add(ServiceProcess.Start([.. CommandOf("location"), .. common], null, In("location.txt")));
        await Until.TrueAsync(
            () => File.Exists(Node.ManagerAddressFile) && File.Exists(Node.LocationAddressFile), $"{Name} is up");
    }

    /// <summary>Ends when the manager has killed itself.</summary>
    internal Task ManagerEndedAsync() => _services[0].Exited.WaitAsync(EndPatience);

    /// <summary>Runs a program, a command of the shell's language, and waits until it is there.</summary>
    internal async Task RunAsync(string command, Machine backup)
    {
        Serve("run", "--group", "p", "--every", "50ms", "--backup", backup.Name, "--", "/bin/sh", "-c",
            "exec " + command);
        await IsThereAsync();
    }

    /// <summary>Keeps the checkpoints of a program that runs on another machine.</summary>
    /// <param name="how">More words, as "--take-over", "1s".</param>
    internal async Task KeepBackupAsync(params string[] how)
    {
        Serve("backup", ["p", .. how]);
        await Until.TrueAsync(
            () => TextOf("said.txt").Contains("keeps", StringComparison.Ordinal), $"{Name} keeps the backup");
    }

    /// <summary>Goes on with the program whose machine is lost.</summary>
    internal async Task TakeOverAsync(Machine backup)
    {
        _ = Signals.Send(_serving!.Id, Signals.Terminate);
        await _serving.ExitCodeAsync(EndPatience);
        Serve("restart", "p", "--backup", backup.Name);
        await IsThereAsync();
    }

    /// <summary>Pauses the process that takes the checkpoints, as a busy machine can.</summary>
    internal async Task StallAsync(Func<bool> until)
    {
        const int Stop = 19, Continue = 18;
        _ = Signals.Send(_serving!.Id, Stop);
        await Until.TrueAsync(until, $"the silence of {Name} is noticed", limitMs: 60_000);
        _ = Signals.Send(_serving.Id, Continue);
    }

    /// <summary>kill -9 of everything, and the disk is gone.</summary>
    internal async Task LoseAsync()
    {
        foreach (ServiceProcess service in _services)
        {
            service.Kill();
        }

        if (_serving is { HasExited: false })
        {
            _serving.Kill();
            await _serving.ExitCodeAsync(EndPatience);
        }

        if (Group.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
        }

        await Until.TrueAsync(() => Group.Member is null, "the killed program is gone");
        _services.ForEach(service => service.Dispose());
        _services.Clear();
        _disk.Delete(recursive: true);
    }

    /// <summary>The program's exit code.</summary>
    internal Task<int> EndAsync() => _serving!.ExitCodeAsync(EndPatience);

    public async ValueTask DisposeAsync()
    {
        if (_disk.Exists && Directory.Exists(_disk.FullName))
        {
            await LoseAsync();
        }

        _serving?.Dispose();
    }

    /// <summary>Waits until the program is here, and nobody has called it.</summary>
    internal Task HasTakenOverAsync() => IsThereAsync();

    private async Task IsThereAsync()
    {
        await Until.TrueAsync(
            () => Group.Member is not null || _serving!.HasExited, $"the program is there. {Said}", limitMs: 60_000);
        Assert.False(_serving!.HasExited, Said);
    }

    private void Serve(string verb, params string[] words)
    {
        _serving?.Dispose();
        _serving = Start("said.txt", ["artemis", verb, "--data", Node.Root, "--dir", In("a"), .. words]);
    }

    private TestProcess Start(string output, params string[] words)
    {
        string[] ccrctl = Release?.CommandOf("ccrctl") ?? [Path.Combine(AppContext.BaseDirectory, "ccrctl")];
        string line = string.Join(' ', ccrctl.Concat(words)
            .Select(w => "'" + w.Replace("'", "'\\''", StringComparison.Ordinal) + "'"));
        return ArtemisCommand.In(_work, "/bin/sh", "-c", $"exec {line} >> {In(output)} 2>> {In("errors.txt")}").Start();
    }

    private string[] CommandOf(string service) => Release?.CommandOf(service) ?? ServiceProcess.CommandOf(service);

    private string TextOf(string name) => File.Exists(In(name)) ? File.ReadAllText(In(name)) : "";

    private string In(string name) => Path.Combine(_disk.FullName, name);
}
