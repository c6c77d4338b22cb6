using System.Globalization;
using System.Runtime.InteropServices;

namespace Ccr.Databases.Testing;

/// <summary>A database server's process: started as an unprivileged user, signalled by its number.</summary>
internal sealed partial class ServerProcess : IDisposable
{
    /// <summary>The user that servers run as when the tests run as root, which PostgreSQL refuses.</summary>
    internal const string User = "nobody";

    /// <summary>Its group, which is "nogroup" on Debian and "nobody" on Fedora.</summary>
    internal const string Group = "65534";

    private const string Segments = "/proc/sysvipc/shm";
    private const int RemoveSegment = 0;

    private readonly TestProcess _process;
    private readonly string _folder;

    private ServerProcess(TestProcess process, string folder) => (_process, _folder) = (process, folder);

    /// <summary>SIGSTOP.</summary>
    internal static int Stop => OperatingSystem.IsLinux() ? 19 : 17;

    /// <summary>SIGCONT.</summary>
    internal static int Continue => OperatingSystem.IsLinux() ? 18 : 19;

    internal static bool IsRoot { get; } = geteuid() == 0;

    internal int Pid => _process.Id;

    internal bool HasExited => _process.HasExited;

    /// <summary>
    /// Starts a program whose output is added to a file; the shell becomes the program, so the pid is its.
    /// </summary>
    internal static ServerProcess Start(string log, string folder, params string[] command)
    {
        const string script = "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1 </dev/null";
        string[] words = ["/bin/sh", "-c", script, "sh", log, .. AsUser, .. command];
        TestCommand start = new(words) { Directory = folder, Pipes = Pipes.None };
        if (!Prerequisites.IsLinux)
        {
            start.Environment["LC_ALL"] = "C"; // PostgreSQL on macOS does not start without a valid locale
        }

        ServerProcess process = new(start.Start(), folder);
        AppDomain.CurrentDomain.ProcessExit += process.OnExit;
        return process;
    }

    /// <summary>Runs a program to its end; throws with its output when it fails.</summary>
    internal static Task RunAsync(bool asUser, params string[] command) =>
        new TestCommand(asUser ? [.. AsUser, .. command] : command) { Directory = "/" }.RunAsync();

    /// <summary>Sends a signal to the server and, first or last, to the processes that it started.</summary>
    internal void SignalAll(int signal)
    {
        int[] children = Children();
        kill(Pid, signal);
        foreach (int child in children)
        {
            kill(child, signal);
        }
    }

    internal void Signal(int signal) => kill(Pid, signal);

    /// <summary>Kills a server that a process of the tests has detached, and its children.</summary>
    internal static void KillDetached(int pid)
    {
        kill(pid, Stop); // it starts no more children
        Array.ForEach([.. ChildrenOf(pid), pid], one => kill(one, 9));
        RemoveSharedMemory(pid);
    }

    /// <summary>SIGKILL to the server and its children, until none is left.</summary>
    internal async Task KillAllAsync()
    {
        int[] children = Children();
        SignalAll(9);
        await _process.Exited;
        await Until.TrueAsync(() => Array.TrueForAll(children, c => kill(c, 0) != 0), "the server's processes end");
    }

    internal Task ExitedAsync() => _process.Exited;

    /// <inheritdoc/>
    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= OnExit;
        if (!_process.HasExited)
        {
            SignalAll(9);
            _process.WaitForExit();
        }

        RemoveSharedMemory();
        _process.Dispose();
    }

    private static string[] AsUser => !IsRoot ? []
        : OperatingSystem.IsLinux() ? ["setpriv", $"--reuid={User}", $"--regid={Group}", "--clear-groups"]
        : throw new MissingPrerequisiteException("an ordinary user on this system", "run the command without sudo");

    private int[] Children() => ChildrenOf(Pid);

    private static int[] ChildrenOf(int pid)
    {
        if (!Prerequisites.IsLinux)
        {
            return
            [
                .. from line in new TestCommand("ps", "-A", "-o", "ppid=", "-o", "pid=").Run().Output.Split('\n')
                   let ids = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                   where ids is [string parent, _] && parent == $"{pid}"
                   select int.Parse(ids[1], CultureInfo.InvariantCulture),
            ];
        }

        string list = $"/proc/{pid}/task/{pid}/children";
        try
        {
            return File.ReadAllText(list).Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(p => int.Parse(p, CultureInfo.InvariantCulture)).ToArray();
        }
        catch (IOException)
        {
            return []; // it has ended
        }
    }

    private void OnExit(object? sender, EventArgs e)
    {
        if (!_process.HasExited)
        {
            SignalAll(9);
        }

        RemoveSharedMemory();
    }

    /// <summary>macOS has only 32 segments for all programs. Without /proc, PostgreSQL's own file names it.</summary>
    private void RemoveSharedMemory()
    {
        string file = Path.Combine(_folder, "data", "postmaster.pid");
        if (Prerequisites.IsLinux)
        {
            RemoveSharedMemory(Pid);
        }
        else if (File.Exists(file) && File.ReadAllLines(file) is [string owner, _, _, _, _, _, string segment, ..]
            && owner == $"{Pid}" && segment.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, string id])
        {
            _ = shmctl(int.Parse(id, CultureInfo.InvariantCulture), RemoveSegment, 0);
        }
    }

    /// <summary>A killed PostgreSQL leaves its System V segment of 56 bytes.</summary>
    private static void RemoveSharedMemory(int pid)
    {
        foreach (string line in File.Exists(Segments) ? File.ReadAllLines(Segments) : [])
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, string id, _, "56", string creator, ..]
                && creator == $"{pid}")
            {
                _ = shmctl(int.Parse(id, CultureInfo.InvariantCulture), RemoveSegment, 0);
            }
        }
    }

    [LibraryImport("libc")]
    private static partial int shmctl(int id, int command, nint status);

    [LibraryImport("libc")]
    private static partial int kill(int pid, int signal);

    [LibraryImport("libc")]
    private static partial uint geteuid();
}
