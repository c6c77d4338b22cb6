using System.Runtime.InteropServices;

namespace Ccr.Demo;

/// <summary>
/// A replica in an imitated container: its own user, network, mount, process, IPC and host name namespaces. Its file
/// system is read-only, except for a temporary directory in memory that is lost with it. It has no home directory.
/// </summary>
internal sealed class Container : IDisposable
{
    internal const int Port = 8080;

    private readonly World _world;
    private readonly Shell _shell;
    private readonly int _number;
    private Task<int>? _program;

    internal Container(World world, string role, int number)
    {
        (_world, Role, _number) = (world, role, number);
        _shell = new Shell(
            [
                .. world.Entry, "unshare", "--map-user", "1000", "--map-group", "1000", "--keep-caps", "--net", "--ipc",
                "--uts", "--pid", "--fork", "--kill-child", "--mount-proc",
            ], Log);
    }

    /// <summary>samples/Replicas, which is built beside this program.</summary>
    internal static string Program { get; } = Path.GetFullPath(
        Path.Combine("..", "..", "Replicas", new DirectoryInfo(AppContext.BaseDirectory).Name, "Replicas.dll"),
        AppContext.BaseDirectory);

    internal string Role { get; }

    internal string Name => $"{Role}-{_number}";

    /// <summary>No two containers ever have the same one.</summary>
    internal string Address => $"{World.Network}.{10 + _number}";

    internal string Log => Path.Combine(_world.Folder, Name + ".log");

    internal bool HasExited => _program is { IsCompleted: true };

    private string PidFile => Path.Combine(_world.Folder, Name + ".pid");

    /// <param name="variables">The program's settings, as "NAME=VALUE".</param>
    internal async Task StartAsync(IEnumerable<string> variables)
    {
        string temporary = Path.Combine(_world.Folder, "tmp");
        await _shell.RunAsync($"hostname {Name} && {Shell.Line("mkdir", "-p", temporary)}").ConfigureAwait(false);
        await _world.RunAsync($"ip link add {Name} up master switch type veth peer eth0 netns {_shell.Id}")
            .ConfigureAwait(false);
        await _shell.RunAsync(
            $"ip link set lo up && ip link set eth0 up && ip address add {Address}/24 dev eth0 "
            + $"&& ip route add default via {World.Network}.1").ConfigureAwait(false);

        // Only the program gets the read-only mounts, because the shell has to open the log for each command.
        string dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        string confined = "findmnt -rno TARGET | while read -r at; do mount -o remount,bind,ro \"$at\" 2>&-; done; "
            + $"{Shell.Line("test", "!", "-w", _world.Folder)} && "
            + $"{Shell.Line("mount", "-t", "tmpfs", "tmp", temporary)} && exec " + Shell.Line(
            [
                "setpriv", "--inh-caps", "-all", "--ambient-caps", "-all", "env", "-i", $"TMPDIR={temporary}",
                "HOME=/nonexistent", $"ASPNETCORE_HTTP_PORTS={Port}", "DOTNET_gcServer=0", "DOTNET_TieredPGO=0",
                "Logging__LogLevel__Microsoft.AspNetCore=Warning", "Logging__LogLevel__System.Net.Http=Warning",
                $"Role={Role}", .. variables, Path.Combine(dotnet, "dotnet"), Program,
            ]);
        _program = _shell.StartAsync(
            $"{Shell.Line("cd", Path.GetDirectoryName(Program)!)} && echo $BASHPID >{Shell.Line(PidFile)} && exec "
            + Shell.Line("unshare", "--mount", "sh", "-c", confined));
    }

    internal Task SignalAsync(string signal) =>
        _shell.RunAsync($"read -r id <{Shell.Line(PidFile)} && kill -{signal} $id");

    /// <summary>From now on it says nothing, not even that its connections have ended.</summary>
    internal Task UnplugAsync() => _world.RunAsync($"ip link set {Name} down");

    /// <summary>Returns the program's exit code.</summary>
    internal Task<int> ExitedAsync() => _program!;

    public void Dispose() => _shell.Dispose();
}
