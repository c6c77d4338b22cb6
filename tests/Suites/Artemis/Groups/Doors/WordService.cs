using System.Globalization;
using Ccr.Artemis.Groups.Doors;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests.Groups.Doors;

/// <summary>A small service under 'up'. It responds with all words that it has, which are only in its memory.</summary>
internal sealed class WordService : IAsyncDisposable
{
    /// <summary>A word that names one of its functions calls that instead. Tests add their own.</summary>
    private const string Library = """
        import os, resource, signal, socket, subprocess, sys, threading, time
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        words = []
        def pid(): return os.getpid()
        def answer(client):
            with client:
                try: word = client.recv(99).decode().strip()
                except OSError: return
                if callable(globals().get(word)): return client.send(str(globals()[word]()).encode())
                words.extend(word.split()); client.send(" ".join(words).encode())
        def listen(port=80):
            listener = socket.create_server(("127.0.0.1", port)); print("listens", flush=True)
            return listener
        def serve(listener):
            while True: answer(listener.accept()[0])
        def supervise(work):
            while True:
                if not os.fork(): work(); os._exit(0)
                os.wait()

        """;

    internal Doored Doored { get; } = new();

    internal GroupFolder Folder => Doored.Group;

    internal GroupStatus Status => GroupStatus.Read(Folder, DateTimeOffset.UtcNow);

    internal int Restarts => Count("resumed from");

    internal string[] Door => ["--door", $"127.0.0.1:{Doored.Port}=80"];

    internal int Count(string text) => Doored.Said.Split(text).Length - 1;

    internal string PathOf(string name) => Path.Combine(Doored.Work.Folder, name);

    /// <summary>Starts it behind a door, and waits until it listens.</summary>
    /// <param name="code">Python, after the library.</param>
    /// <param name="script">The start script, in which $SERVER is the command.</param>
    internal Task StartAsync(string code, string script = "exec $SERVER") => StartAsync(Door, code, script);

    internal Task StartAsync(string[] options, string code, string script = "exec $SERVER")
    {
        int before = Count("listens");
        Up(options, code, script);
        return Doored.UntilAsync(() => Count("listens") > before, "the program listens");
    }

    internal void Up(string[] options, string code, string script = "exec $SERVER")
    {
        Doored.Work.Write("server.py", Library + code);
        Doored.Up([.. options, "--", "/bin/bash", "-c", $"SERVER='/usr/bin/python3 server.py'; {script}"]);
    }

    internal Task<string> AskAsync(string word) => Doored.AskAsync(word);

    /// <summary>Sends a signal from outside to the process that responds, and waits for its end.</summary>
    internal async Task SignalServerAsync(int signal)
    {
        int inner = int.Parse(await AskAsync("pid"), CultureInfo.InvariantCulture);
        await SignalAsync(
            ProcessTree.Below(Folder.Init!.Value).Single(
                pid => ProcessStatus.OfLiving(pid)?["NSpid"].EndsWith($"\t{inner}", StringComparison.Ordinal) == true),
            signal);
    }

    internal static async Task SignalAsync(int pid, int signal)
    {
        Assert.Equal(0, Signals.Send(pid, signal));
        await Until.TrueAsync(() => ProcessStatus.OfLiving(pid) is null, "the process has ended");
    }

    internal Task UntilProtectedAsync() => Doored.UntilAsync(() => Status.IsProtected, "it is protected");

    public async ValueTask DisposeAsync()
    {
        if (Folder.Server is { } server)
        {
            _ = Signals.Send(server, Signals.Kill);
        }

        await Doored.DisposeAsync();
    }
}
