using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Ccr.Protocol;

namespace Ccr.Demo;

/// <summary>
/// A shell that stands in namespaces of its own, and runs what it is told there. It ends when this process does, be it
/// by kill -9.
/// </summary>
internal sealed class Shell : IDisposable
{
    private readonly Process _process;
    private readonly ConcurrentDictionary<int, TaskCompletionSource<int>> _running = new();
    private readonly string _log;
    private readonly TaskCompletionSource<int> _gone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Thread _reader;
    private int _last;

    /// <param name="through">Commands that make the namespaces, each of which becomes the next.</param>
    /// <param name="log">The file for what commands print.</param>
    internal Shell(IEnumerable<string> through, string log)
    {
        _log = log;
        _process = Start([.. through, "bash", "--norc"]);
        _reader = new Thread(Read) { IsBackground = true };
        _reader.Start();
    }

    /// <summary>A process in its network.</summary>
    internal int Id => _process.Id;

    /// <summary>With all three streams redirected.</summary>
    internal static Process Start(string[] command) => Process.Start(new ProcessStartInfo(command[0], command[1..])
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
        InheritedHandles = [], // a pipe of the caller's shell would become a part of each checkpoint
        WorkingDirectory = "/",
        Environment = { ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin", ["LC_ALL"] = "C" },
    })!;

    internal static string Line(params IEnumerable<string> words) => string.Join(' ', words.Select(ShellWord.Quoted));

    /// <summary>Starts a command; the task ends with its exit code, or with -1 when the shell is gone.</summary>
    internal Task<int> StartAsync(string command)
    {
        int id = Interlocked.Increment(ref _last);
        Task<int> ended = (_running[id] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        try
        {
            lock (_process)
            {
                // Job control is on, for without it a command in the background would ignore signals.
                _process.StandardInput.WriteLine(
                    $"set -m; {{ ( {command} ) </dev/null >>{ShellWord.Quoted(_log)} 2>&1; echo {id} $?; }} 2>&- &");
            }
        }
        catch (IOException)
        {
            _running[id].TrySetResult(-1);
        }

        return Task.WhenAny(ended, _gone.Task).Unwrap();
    }

    /// <exception cref="DemoFailedException">It has not ended with 0.</exception>
    internal async Task RunAsync(string command)
    {
        if (await StartAsync(command).ConfigureAwait(false) is not 0 and var code)
        {
            string said = code < 0 ? await _process.StandardError.ReadToEndAsync().ConfigureAwait(false) : "";
            throw new DemoFailedException(
                code < 0 ? $"A machine cannot be made of namespaces here: {said.Trim()}"
                : $"'{command}' has ended with {code}: {File.ReadLines(_log).LastOrDefault()}");
        }
    }

    /// <summary>kill -9, of all processes in its pid namespace.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _reader.Join();
        _process.Dispose();
    }

    private void Read()
    {
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            int[] words = [.. line.Split(' ').Select(word => int.Parse(word, CultureInfo.InvariantCulture))];
            if (_running.TryRemove(words[0], out TaskCompletionSource<int>? ended))
            {
                ended.TrySetResult(words[1]);
            }
        }

        _gone.SetResult(-1);
    }
}
