using Ccr.Client;
using Ccr.Common.Utilities;
using Ccr.Protocol;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes.Support;

/// <summary>
/// A real program under the jacket, with a group of its own; its output goes into a file, which is the program's too.
/// </summary>
internal sealed class Jacketed : IAsyncDisposable
{
    internal const string Output = "output";
    private const int TakesMost = 200;
    private readonly string _root;
    private GroupHost? _host;
    private Task<int>? _ended;

    private Jacketed(string root, string work, string directory)
    {
        _root = root;
        Work = work;
        Folder = new GroupFolder(Path.Combine(root, directory), "p");
    }

    /// <summary>The folder that the program works in.</summary>
    internal string Work { get; }

    internal GroupFolder Folder { get; }

    internal List<string> Log { get; } = [];

    internal int Restarts { get; private set; }

    /// <summary>
    /// True for a program whose descriptors come and go: what is open now is not what was open at its checkpoint.
    /// </summary>
    internal bool OpensAndCloses { get; set; }

    /// <summary>
    /// One of the jackets of tests/Programs/Artemis.Programs/jackets, or the folder of one; else the product's.
    /// </summary>
    internal string? Jacket { get; init; }

    /// <summary>The command that the launcher is run through from now on.</summary>
    internal string[] Wrapper { get; set; } = [];

    /// <summary>As --accept-loss, for the restarts from now on.</summary>
    internal bool AcceptsLoss { get; set; }

    /// <summary>For the servers that start from now on.</summary>
    internal GroupSettings Settings { get; set; } = new();

    /// <summary>Starts a command of the shell's language; it must end in one program.</summary>
    internal static async Task<Jacketed> StartAsync(string work, string command, string? jacket = null)
    {
        Jacketed program = await ServeAsync(work, jacket);
        program.Launch(command);
        await program.ArrivedAsync();
        return program;
    }

    /// <summary>Serves a group that has no program yet.</summary>
    /// <param name="work">Where the program works.</param>
    /// <param name="jacket">As <see cref="Jacket"/>.</param>
    /// <param name="directory">What the folder of all groups is called.</param>
    internal static async Task<Jacketed> ServeAsync(string work, string? jacket = null, string directory = "dir")
    {
        Jacketed program = new(Directory.CreateTempSubdirectory("ccr-j").FullName, work, directory) { Jacket = jacket };
        await program.HostAsync(new GroupSettings());
        return program;
    }

    /// <summary>Starts a command, and does not wait for it.</summary>
    internal void Launch(string command) =>
        _ended = Shell(Quoted([JacketFiles.Launcher, .. JacketFiles.RunArguments(Folder, Library)]) + " " + command);

    /// <summary>The program's process, as the test sees it.</summary>
    internal int Pid => Folder.Member ?? throw new EndedEarlyException();

    internal bool IsAlive => _ended is { IsCompleted: false };

    internal CheckpointServer Server => _host!.Server;

    internal GroupReport Report => GroupReport.Read(Folder);

    /// <summary>The name of the group's Server.</summary>
    internal string ServerName => _host!.Server.Name;

    internal async Task<CcrOutcome> CheckpointAsync() => await _host!.Server.CheckpointAsync();

    /// <summary>A checkpoint that has to succeed; one that is refused for the moment is asked for again.</summary>
    internal async Task TakeAsync()
    {
        for (int tries = 1; IsAlive; tries++)
        {
            CcrOutcome outcome = await CheckpointAsync();
            if (outcome.IsCommitted)
            {
                return;
            }

            Assert.True(tries < TakesMost, outcome.ToString());
            await Task.Delay(2);
        }

        throw new EndedEarlyException();
    }

    /// <summary>Kills it, and waits until it is gone.</summary>
    internal async Task KillAsync()
    {
        _ = Signals.Send(Pid, Signals.Kill);
        if (await EndAsync() == 0)
        {
            throw new EndedEarlyException(); // by itself, just before
        }

        await Until.TrueAsync(() => Folder.Member is null, "the killed program is gone");
    }

    /// <summary>Starts it again, with a server of its own: as after the machine's end.</summary>
    internal async Task<RestartReport> RestartAsync(long? at = null, bool restoresFiles = true, uint? processor = null)
    {
        await ServeAnewAsync();
        RestartReport report = await _host!.Server.RestartAsync(new RestartRequest
        {
            At = at,
            RestoresFiles = restoresFiles,
            AcceptsLoss = AcceptsLoss,
            Processor = processor ?? ProcessorCheck.Here,
            Notices = new DelegateLogger(Note),
            Launch = launch => _ended = Shell(
                Quoted([JacketFiles.Launcher, .. JacketFiles.RestartArguments(Folder, launch)])
                + $" >> {Output}.again 2>&1"),
        });
        Restarts++;
        return report;
    }

    /// <summary>Ends its server, and starts another one.</summary>
    internal async Task ServeAnewAsync()
    {
        await _host!.DisposeAsync();
        await HostAsync(Settings);
    }

    /// <summary>The exit code.</summary>
    internal async Task<int> EndAsync() => await _ended!.WaitAsync(TimeSpan.FromMinutes(5));

    /// <summary>All threads and descriptors of the program; of one that opens and closes, its threads alone.</summary>
    internal (int Threads, string Descriptors) Counts()
    {
        try
        {
            string[] threads = Directory.GetDirectories($"/proc/{Pid}/task");
            return OpensAndCloses ? (1 + threads.Skip(1).Count(IsNoCopier), "") : (threads.Length, Descriptors(Pid));
        }
        catch (DirectoryNotFoundException)
        {
            throw new EndedEarlyException();
        }
    }

    /// <summary>The jacket's own thread, which copies a file before it is changed, blocks all signals.</summary>
    private static bool IsNoCopier(string thread) =>
        ProcessStatus.Read(thread) is { Threads: > 0 } status && !status.Blocks(JacketProtocol.JacketSignal);

    private static string Descriptors(int pid) => string.Join(
        ' ', Directory.GetFileSystemEntries($"/proc/{pid}/fd").Select(Path.GetFileName)
            .Select(name => int.Parse(name!, null)).Where(fd => fd < 1000).Order());

    public async ValueTask DisposeAsync()
    {
        if (Folder.Member is { } pid)
        {
            _ = Signals.Send(pid, Signals.Kill);
            await Until.TrueAsync(() => Folder.Member is null, "the killed program is gone");
        }

        await (_host?.DisposeAsync() ?? ValueTask.CompletedTask);
        NamedFiles.RemoveTree(_root);
    }

    private async Task HostAsync(GroupSettings settings)
    {
        _host = await GroupHost.StartAsync(Folder, settings, new DelegateLogger(Note), [], default);
        await _host.Server.Registered.WaitAsync(TimeSpan.FromSeconds(30));
    }

    private void Note(string line)
    {
        lock (Log)
        {
            Log.Add(line);
        }
    }

    /// <summary>Waits until the program is connected.</summary>
    internal async Task ArrivedAsync()
    {
        Task first = await Task.WhenAny(_host!.Server.Arrived, _ended!).WaitAsync(TimeSpan.FromSeconds(30));
        if (first == _ended)
        {
            string said = File.Exists(Path.Combine(Work, Output)) ? File.ReadAllText(Path.Combine(Work, Output)) : "";
            Assert.Fail($"The program ended with {await _ended} at once. {said}");
        }
    }

    private async Task<int> Shell(string command)
    {
        TestCommand shell = new("/bin/sh", "-c", $"exec {Quoted(Wrapper)} {command}")
        {
            Directory = Work,
            Pipes = Pipes.None,
            Environment = { ["PATH"] = "/usr/bin:/bin" },
        };
        return (await shell.RunAsync(expected: null)).ExitCode;
    }

    private string? Library => Jacket is null ? null
        : Path.IsPathRooted(Jacket) ? Path.Combine(Jacket, "libjacket.so")
        : AlteredJacket.Make(Jacket);

    private static string Quoted(IEnumerable<string> words) => string.Join(' ', words.Select(ShellWord.Quoted));
}
