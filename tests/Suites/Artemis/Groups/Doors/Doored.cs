using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A group on this machine, run by ccrctl itself as a user without any capability.</summary>
internal sealed class Doored : IAsyncDisposable
{
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly StringBuilder _said = new();

    internal Doored()
    {
        NamedFiles.SetRights(Work.Folder, 0x1FF);
        Group = new GroupFolder(Work.Folder, "p");
        Port = KeptPort.Take();
    }

    internal Work Work { get; } = new();

    internal GroupFolder Group { get; }

    /// <summary>The program in groups/ that <see cref="StartAsync"/> runs.</summary>
    internal string Script { get; init; } = "doors.py";

    /// <summary>Words before each command, which may give it the namespaces of another machine.</summary>
    internal string[] Wrapper { get; set; } = [];

    /// <summary>Of the loopback, for a door that leads in.</summary>
    internal int Port { get; }

    /// <summary>Ends with run or restart, whichever came last.</summary>
    internal Task<int> Serving { get; private set; } = Task.FromResult(0);

    internal string Said
    {
        get
        {
            lock (_said)
            {
                return _said.ToString();
            }
        }
    }

    internal long Newest => GroupReport.Read(Group).Checkpoints.SingleOrDefault(one => one.IsNext)?.Number ?? 0;

    /// <summary>Runs the script behind a door, and waits until it listens.</summary>
    internal async Task StartAsync(params string[] options)
    {
        string script = Path.Combine(AppContext.BaseDirectory, "programs", Script);
        Run(["--door", $"127.0.0.1:{Port}=p:80", .. options, "--", "/usr/bin/python3", script]);
        await UntilAsync(() => Said.Contains("listens", StringComparison.Ordinal), "the program listens");
    }

    internal void Run(params string[] words) => Serving = CcrctlAsync(["run", "--group", "p", .. words]);

    internal void Up(params string[] words) => Serving = CcrctlAsync(["up", "--group", "p", .. words]);

    /// <summary>kill -9 of the program.</summary>
    internal async Task KillAsync()
    {
        if (Group.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
        }

        await Serving.WaitAsync(Patience);
        await Until.TrueAsync(() => Group.Member is null, "the program is gone");
    }

    /// <summary>Waits until the program runs again.</summary>
    internal async Task RestartAsync(params string[] options)
    {
        int before = Said.Split("restartedFrom").Length;
        Serving = CcrctlAsync(["restart", "p", "--json", .. options]);
        await UntilAsync(() => Said.Split("restartedFrom").Length > before, "the program runs again");
    }

    internal async Task UntilAsync(Func<bool> holds, string what)
    {
        await Until.TrueAsync(() => holds() || Serving.IsCompleted, what, (int)Patience.TotalMilliseconds);
        Assert.True(holds(), $"Not so: {what}. {Said}");
    }

    /// <summary>Connects to the door, and says the first line.</summary>
    internal async Task<NetworkStream> CallAsync(string verb, string from = "127.0.0.1")
    {
        IPAddress own = IPAddress.Parse(from);
        Socket socket = new(own.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(own, 0));
        await socket.ConnectAsync(own.Equals(IPAddress.IPv6Loopback) ? own : IPAddress.Loopback, Port);
        await socket.SendAsync(Encoding.ASCII.GetBytes(verb + "\n"));
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>All that the program answers to one line.</summary>
    internal async Task<string> AskAsync(string verb, string from = "127.0.0.1")
    {
        using StreamReader answer = new(await CallAsync(verb, from));
        return (await answer.ReadToEndAsync().WaitAsync(Patience)).Trim();
    }

    internal async Task<int> CcrctlAsync(params string[] words)
    {
        string[] user = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", "--bounding-set", "-all"]
            : [];
        string dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        using Process process = Shell.Start(
        [
            // Under nohup the program would inherit that SIGHUP is ignored.
            .. Wrapper, .. user, "env", "--default-signal=HUP", "-C", Work.Folder, $"HOME={Work.Folder}",
            $"DOTNET_ROOT={dotnet}",
            Path.Combine(AppContext.BaseDirectory, "ccrctl"), "artemis", words[0], "--dir", ".", .. words[1..],
        ]);
        process.OutputDataReceived += Note;
        process.ErrorDataReceived += Note;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        if (Group.Door is { } door)
        {
            _ = Signals.Send(door, Signals.Kill);
            await Until.TrueAsync(() => Group.Door is null, "the door is gone");
        }

        Work.Dispose();
    }

    private void Note(object sender, DataReceivedEventArgs line)
    {
        lock (_said)
        {
            _said.AppendLine(line.Data);
        }
    }
}
