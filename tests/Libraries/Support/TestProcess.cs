using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading.Channels;

namespace Ccr.TestSupport;

/// <summary>A running <see cref="TestCommand"/>. Its output is collected. Disposal kills its process tree.</summary>
public sealed class TestProcess : IDisposable
{
    private readonly TestCommand _command;
    private readonly Process _process;
    private readonly Collector _output, _error;
    private bool _disposed;

    internal TestProcess(TestCommand command)
    {
        ProcessStartInfo start = new(command.Words[0], command.Words[1..])
        {
            WorkingDirectory = command.Directory,
            RedirectStandardInput = command.Pipes.HasFlag(Pipes.Input),
            RedirectStandardOutput = command.Pipes.HasFlag(Pipes.Output),
            RedirectStandardError = command.Pipes.HasFlag(Pipes.Error),
        };
        foreach ((string name, string? value) in command.Environment)
        {
            start.Environment.Remove(name);
            if (value is not null)
            {
                start.Environment[name] = value;
            }
        }

        (_command, _process) = (command, Process.Start(start)!);
        Id = _process.Id;
        _output = new(start.RedirectStandardOutput ? _process.StandardOutput : StreamReader.Null, command.OnOutput);
        _error = new(start.RedirectStandardError ? _process.StandardError : StreamReader.Null, command.OnError);
    }

    /// <summary>The process ID.</summary>
    public int Id { get; }

    /// <summary>True once the process has exited.</summary>
    public bool HasExited => _process.HasExited;

    /// <summary>The exit code, once the process has exited.</summary>
    public int ExitCode => _process.ExitCode;

    /// <summary>Standard input. Each write is flushed.</summary>
    public StreamWriter Input => _process.StandardInput;

    /// <summary>Standard output so far.</summary>
    public string Output => _output.Text;

    /// <summary>Standard error so far.</summary>
    public string Error => _error.Text;

    /// <summary>Completes when the process has exited. Its children may still hold its pipes.</summary>
    public Task Exited => _process.WaitForExitAsync();

    /// <summary>Completes when all output has been collected.</summary>
    public Task Drained => Task.WhenAll(_output.Ended, _error.Ended);

    /// <summary>Runs a command that must succeed.</summary>
    public static Task<ProcessResult> RunAsync(params string[] words) => new TestCommand(words).RunAsync();

    /// <summary>Sends a signal, such as "TERM", to a process, unless it has ended.</summary>
    public static void Signal(int id, string signal)
    {
        // PosixSignal has no name for SIGSTOP, and takes the system's number instead.
        PosixSignal stop = (PosixSignal)(OperatingSystem.IsLinux() ? 19 : 17);
        if (Process.TryGetProcessById(id, out Process? process))
        {
            using (process)
            {
                process.Signal(signal == "STOP" ? stop : Enum.Parse<PosixSignal>("SIG" + signal));
            }
        }
    }

    /// <summary>Sends a signal, such as "TERM".</summary>
    public void Signal(string signal) => Signal(Id, signal);

    /// <summary>The next line of standard output, or null at its end.</summary>
    public Task<string?> ReadLineAsync(TimeSpan? limit = null) => WithinAsync(_output.ReadLineAsync(), limit);

    /// <summary>The next line of standard error, or null at its end.</summary>
    public Task<string?> ReadErrorLineAsync() => WithinAsync(_error.ReadLineAsync(), null);

    /// <summary>The next line of standard output that begins with the text, ignoring indentation.</summary>
    public async Task<string> ExpectLineAsync(string start = "", TimeSpan? limit = null)
    {
        while (await ReadLineAsync(limit) is { } line)
        {
            if (line.TrimStart().StartsWith(start, StringComparison.Ordinal))
            {
                return line;
            }
        }

        throw new InvalidOperationException($"{_command} printed no line '{start}...': {await WaitAsync(limit)}");
    }

    /// <summary>Waits for the exit, but not for the end of the output.</summary>
    public Task<int> ExitCodeAsync(TimeSpan? limit = null) => WithinAsync(CodeAfterAsync(Exited), limit);

    /// <summary>Blocks until the process has exited.</summary>
    public void WaitForExit() => _process.WaitForExit();

    /// <summary>Waits for the exit and for the end of the output.</summary>
    public async Task<ProcessResult> WaitAsync(TimeSpan? limit = null) =>
        new(await WithinAsync(CodeAfterAsync(Task.WhenAll(Exited, Drained)), limit), Output, Error);

    /// <summary>Sends SIGKILL. Children survive unless the whole tree is killed.</summary>
    public void Kill(bool entireProcessTree = false) => _process.Kill(entireProcessTree);

    /// <summary>Kills only the process itself, and waits for its exit.</summary>
    public Task KillAsync()
    {
        Kill();
        return ExitCodeAsync();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _disposed, true) && _command.KillsOnDispose && !HasExited)
        {
            Kill(entireProcessTree: true);
            _process.WaitForExit();
        }

        _process.Dispose();
    }

    private async Task<int> CodeAfterAsync(Task end)
    {
        await end.ConfigureAwait(false);
        return ExitCode;
    }

    private async Task<T> WithinAsync<T>(Task<T> task, TimeSpan? limit)
    {
        try
        {
            return await task.WaitAsync(limit ?? _command.Limit).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"{_command}: timeout after {limit ?? _command.Limit}.\n{Output}\n{Error}");
        }
    }

    /// <summary>Reads a pipe to its end. Keeps the exact text, and splits it into lines as StreamReader does.</summary>
    private sealed class Collector
    {
        private readonly StringBuilder _text = new();
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();

        public Collector(StreamReader pipe, Action<string>? onLine) =>
            Ended = Task.Run(() => CollectAsync(pipe.BaseStream, onLine + (line => _lines.Writer.TryWrite(line))));

        public Task Ended { get; }

        public string Text
        {
            get
            {
                lock (_text)
                {
                    return _text.ToString();
                }
            }
        }

        public async Task<string?> ReadLineAsync() =>
            await _lines.Reader.WaitToReadAsync().ConfigureAwait(false) && _lines.Reader.TryRead(out string? line)
                ? line
                : null;

        private async Task CollectAsync(Stream pipe, Action<string> onLine)
        {
            Decoder decoder = Encoding.UTF8.GetDecoder();
            (byte[] bytes, char[] chars, StringBuilder line) = (new byte[4096], new char[4100], new());
            try
            {
                for (char previous = '\0'; await pipe.ReadAsync(bytes) is > 0 and int read;)
                {
                    int count = decoder.GetChars(bytes, 0, read, chars, 0);
                    lock (_text)
                    {
                        _text.Append(chars, 0, count);
                    }

                    for (int i = 0; i < count; previous = chars[i++])
                    {
                        if (chars[i] is not ('\r' or '\n'))
                        {
                            line.Append(chars[i]);
                        }
                        else if ((previous, chars[i]) != ('\r', '\n'))
                        {
                            onLine(line.ToString());
                            line.Clear();
                        }
                    }
                }

                if (line.Length > 0)
                {
                    onLine(line.ToString());
                }
            }
            finally
            {
                _lines.Writer.Complete();
                await pipe.DisposeAsync();
            }
        }
    }
}
