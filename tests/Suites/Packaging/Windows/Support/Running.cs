using System.Collections.Concurrent;
using Ccr.Databases.Testing;

namespace Ccr.Windows.Support;

/// <summary>A process with all that it has printed; killed at the end, if it still runs.</summary>
public sealed class Running : IDisposable
{
    /// <summary>For every wait: wine is slow on a busy machine.</summary>
    public const int LimitMs = 180_000;

    private readonly TestProcess _process;
    private readonly ConcurrentQueue<string> _lines = new();

    public Running(TestCommand command) =>
        _process = (command with { Pipes = Pipes.All, OnOutput = _lines.Enqueue, OnError = _lines.Enqueue }).Start();

    public string Said => string.Join('\n', _lines);

    /// <summary>Waits for a line with these words.</summary>
    public async Task<string> SaysAsync(string words)
    {
        Task ended = Task.WhenAll(_process.Exited, _process.Drained);
        await Until.TrueAsync(() => Find() is not null || ended.IsCompleted, words, LimitMs)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Find() ?? throw new InvalidOperationException($"It did not say '{words}', but:\n{Said}");

        string? Find() => _lines.FirstOrDefault(line => line.Contains(words, StringComparison.Ordinal));
    }

    /// <summary>Waits for its end, with this code; all that it said.</summary>
    public async Task<string> EndsAsync(int code = 0, int limitMs = LimitMs)
    {
        await Task.WhenAll(_process.Exited, _process.Drained).WaitAsync(TimeSpan.FromMilliseconds(limitMs))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(_process.HasExited, $"It still runs:\n{Said}");
        Assert.True(_process.ExitCode == code, $"It ended with {_process.ExitCode}, not {code}:\n{Said}");
        return Said;
    }

    /// <summary>Wine makes Ctrl-C of this signal.</summary>
    public async Task<string> CtrlCAsync()
    {
        _process.Signal("INT");
        return await EndsAsync();
    }

    public void Dispose()
    {
        _process.Kill(); // not its tree, which may include the shared wine server
        _process.WaitForExit();
        _process.Dispose();
    }
}
