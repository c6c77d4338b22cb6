using System.Runtime.InteropServices;
using Ccr.Artemis;

namespace Ccr.Demo;

/// <summary>
/// A machine with a Ccr node on it: network, mount, process and IPC namespaces of its own, and a disk of its own, which
/// every machine has at the same path. Its user is not root, and has two rights: to take an address, and to say so.
/// </summary>
/// <param name="world">Where it is plugged in.</param>
/// <param name="name">Its own, and its node's.</param>
/// <param name="number">The last part of its address.</param>
internal sealed class WorldMachine(World world, string name, int number) : IDisposable
{
    internal const string GroupName = "shop";

    private const string Rights = "-all,+net_admin,+net_raw";

    private Shell? _shell;

    internal string Name => name;

    internal string Address => $"{World.Network}.{number}";

    /// <summary>Its disk, as it is seen from outside.</summary>
    internal string Disk => Path.Combine(world.Folder, name);

    /// <summary>Where each machine sees its own.</summary>
    internal string Mounted => Path.Combine(world.Folder, "disk");

    /// <summary>The group on its disk, as it is seen from outside.</summary>
    internal GroupFolder Group => new(Disk, GroupName);

    /// <summary>What its processes have printed, and the group's log.</summary>
    internal string Said => string.Concat(new[] { Log, ProgramLog, Path.Combine(Group.Root, "server.log") }
        .Where(File.Exists)
        .SelectMany(file => LinesOf(file).TakeLast(25).Prepend($"--- {file}")).Select(line => line + "\n"));

    /// <summary>Variables for its manager, as "NAME=VALUE".</summary>
    internal string[] ManagerVariables { get; set; } = [];

    /// <summary>What starts ccrctl on it. Variables may come first.</summary>
    internal string[] Ccrctl { get; set; } = ServiceProcess.CommandOf("ccrctl");

    /// <summary>False with the ccrctl of an earlier release, whose backup has no option --primary.</summary>
    internal bool TakesPrimary
    {
        get => field && Ccrctl[^1] == ServiceProcess.CommandOf("ccrctl")[^1];
        set;
    } = true;

    /// <summary>More arguments of its manager and its Location Server.</summary>
    internal string[] Arguments { get; set; } = [];

    internal bool IsOn => _shell is not null;

    private string Log => Path.Combine(world.Folder, name + ".log");

    /// <summary>
    /// The output of commands that start the program. All machines see this file, so a restore on any of them truncates
    /// it to its length at the checkpoint. Other commands must not write to it.
    /// </summary>
    private string ProgramLog => Path.Combine(world.Folder, name + ".program.log");

    /// <summary>Starts it with nothing running; its disk has what it had.</summary>
    internal async Task PowerOnAsync()
    {
        _shell = new Shell(
            [
                .. world.Entry, "unshare", "--map-user", "1000", "--map-group", "1000", "--keep-caps", "--net", "--ipc",
                "--pid", "--fork", "--kill-child", "--mount-proc",
            ], Log);
        await _shell.RunAsync(
            $"{Shell.Line("mkdir", "-p", Disk + "/work", Mounted)} && {Shell.Line("mount", "--bind", Disk, Mounted)} "
            + "&& mount -t tmpfs shm /dev/shm").ConfigureAwait(false);
        await world.RunAsync(
            $"ip link add {name} up master switch type veth peer eth0 address 02:00:00:00:00:{number:x2} "
            + $"netns {_shell.Id}").ConfigureAwait(false);
        await _shell.RunAsync($"ip link set lo up && ip link set eth0 up && ip address add {Address}/24 dev eth0")
            .ConfigureAwait(false);
    }

    /// <summary>From now on it says nothing, not even that its connections have ended.</summary>
    internal Task UnplugAsync() => world.RunAsync($"ip link set {name} down");

    /// <summary>kill -9 of all that runs on it, once it is unplugged.</summary>
    internal async Task PowerOffAsync()
    {
        await world.RunAsync($"ip link delete {name}").ConfigureAwait(false);
        Dispose();
    }

    /// <summary>Whether what it sends to another machine arrives, or is lost without a word.</summary>
    internal Task ReachAsync(WorldMachine other, bool reaches) => RunAsync(reaches
        ? $"ip neighbour flush to {other.Address} nud all"
        : $"ip neighbour replace {other.Address} lladdr 02:00:00:00:ff:ff dev eth0");

    /// <summary>Starts its manager; the task ends with that.</summary>
    internal Task<int> StartManagerAsync(IEnumerable<WorldMachine> peers) =>
        StartServiceAsync("manager", 7400, peers, ManagerVariables);

    /// <summary>Starts its Location Server; the task ends with that.</summary>
    internal Task<int> StartLocationAsync(IEnumerable<WorldMachine> peers) =>
        StartServiceAsync("location", 7401, peers, []);

    /// <summary>Starts ccrctl for its node, in the folder "work" of its disk; the task ends with that.</summary>
    internal Task<int> CcrctlAsync(params IEnumerable<string> words) => StartAsync(
        "ccrctl", words.ToArray() is ["artemis", "run" or "up" or "join", ..] ? ProgramLog : Log,
        [.. Ccrctl, "--data", Mounted + "/node", .. words]);

    /// <summary>As <see cref="CcrctlAsync"/>, for a command about the group.</summary>
    internal Task<int> ArtemisAsync(string verb, params IEnumerable<string> words)
    {
        string[] group = verb == "run" ? ["--group", GroupName] : [GroupName];
        return CcrctlAsync(["artemis", verb, "--dir", Mounted, .. group, .. words]);
    }

    /// <summary>Signals a process that has left its id in a file of the disk, such as "manager.pid".</summary>
    internal Task SignalAsync(string signal, string file) =>
        RunAsync($"read -r id _ <{Shell.Line(Path.Combine(Mounted, file))} && kill -{signal} $id");

    /// <summary>Waits, for a minute at most, until such a process is "there", "stopped", or "gone".</summary>
    internal Task AwaitAsync(string file, string state) => RunAsync(
        $"for _ in {{1..1200}}; do read -r id _ <{Shell.Line(Path.Combine(Mounted, file))} && " + state switch
        {
            "there" => "[ -e /proc/$id ]",
            "stopped" => "grep -q '^State:.T' /proc/$id/status",
            _ => "[ ! -e /proc/$id ]",
        } + " && exit; sleep 0.05; done; exit 1");

    /// <inheritdoc cref="Shell.RunAsync"/>
    internal Task RunAsync(string command) => _shell!.RunAsync(command);

    public void Dispose()
    {
        _shell?.Dispose();
        _shell = null;
    }

    private static string[] LinesOf(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (IOException failed)
        {
            return [failed.Message]; // its disk is dead
        }
    }

    private Task<int> StartServiceAsync(string kind, int port, IEnumerable<WorldMachine> peers, string[] variables) =>
        StartAsync(kind, Log,
        [
            .. variables, .. ServiceProcess.CommandOf(kind), "--node", name, "--data", Mounted + "/node", "--listen",
            $"{Address}:{port}", .. peers.SelectMany(peer => new[] { "--peer", $"{peer.Name}={peer.Address}:{port}" }),
            .. Arguments,
        ]);

    private Task<int> StartAsync(string what, string log, string[] command)
    {
        string dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        return _shell!.StartAsync(
            $"cd {Shell.Line(Mounted + "/work")} && echo $BASHPID >../{what}.pid && exec " + Shell.Line(
            [
                "setpriv", "--inh-caps", Rights, "--ambient-caps", Rights, "env", $"HOME={Mounted}",
                $"DOTNET_ROOT={dotnet}", $"PATH={dotnet}:/usr/bin:/bin", "DOTNET_EnableDiagnostics=0", .. command,
            ]) + $" >>{Shell.Line(log)} 2>&1");
    }
}
