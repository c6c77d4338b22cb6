using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Ccr.Databases.Testing;

namespace Ccr.Windows.Support;

/// <summary>A process with all that it has printed; killed at the end, if it still runs.</summary>
public sealed class Running : IDisposable
{
    /// <summary>For every wait: wine is slow on a busy machine.</summary>
    public const int LimitMs = 180_000;

    private readonly Process _process;
    private readonly ConcurrentQueue<string> _lines = new();

    public Running(ProcessStartInfo start)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.StandardOutputEncoding = start.StandardErrorEncoding = Encoding.UTF8;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += Keep;
        _process.ErrorDataReceived += Keep;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Said => string.Join('\n', _lines);

    /// <summary>Waits for a line with these words.</summary>
    public async Task<string> SaysAsync(string words)
    {
        Task ended = _process.WaitForExitAsync();
        await Until.TrueAsync(() => Find() is not null || ended.IsCompleted, words, LimitMs)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Find() ?? throw new InvalidOperationException($"It did not say '{words}', but:\n{Said}");

        string? Find() => _lines.FirstOrDefault(line => line.Contains(words, StringComparison.Ordinal));
    }

    /// <summary>Waits for its end, with this code; all that it said.</summary>
    public async Task<string> EndsAsync(int code = 0, int limitMs = LimitMs)
    {
        using CancellationTokenSource limit = new(limitMs);
        await _process.WaitForExitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(_process.HasExited, $"It still runs:\n{Said}");
        Assert.True(_process.ExitCode == code, $"It ended with {_process.ExitCode}, not {code}:\n{Said}");
        return Said;
    }

    /// <summary>Wine makes Ctrl-C of this signal.</summary>
    public async Task<string> CtrlCAsync()
    {
        using Running kill = new(new ProcessStartInfo("sh", ["-c", $"kill -INT {_process.Id}"]));
        await kill.EndsAsync();
        return await EndsAsync();
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit(LimitMs);
        _process.Dispose();
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is { } text)
        {
            _lines.Enqueue(text);
        }
    }
}
