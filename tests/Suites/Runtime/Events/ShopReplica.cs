using System.Collections.Concurrent;
using System.Globalization;
using System.Threading.Channels;

namespace Ccr.Runtime.Tests;

/// <summary>A process of the worker's class Shop, and what it has told its callers.</summary>
internal sealed class ShopReplica : IAsyncDisposable
{
    private const int RowsEach = 1_000_000;

    private readonly Worker _worker;
    private readonly Channel<string> _replies = Channel.CreateUnbounded<string>();
    private readonly Task _listening;
    private int _commits;

    private ShopReplica(Worker worker, int number) => (_worker, Number, _listening) = (worker, number, Listen(worker));

    public int Number { get; }

    /// <summary>"committed", "in doubt" or "failed", by row.</summary>
    public ConcurrentDictionary<int, string> Told { get; } = [];

    public int Commits => Volatile.Read(ref _commits);

    /// <summary>Its log, when it has ended.</summary>
    public Task<string> Log => _worker.Errors;

    public static async Task<ShopReplica> StartAsync(int number, IEnumerable<string> settings) => new(
        await Worker.StartAsync(
            [.. settings, "Ccr:Application=shop", $"FirstRow={number * RowsEach}"],
            ("HOME", "/proc/none"), ("XDG_DATA_HOME", "/proc/none"), ("TMPDIR", "/proc/none")),
        number);

    /// <summary>Returns when its earlier transactions have ended. Without databases it is idle afterwards.</summary>
    public Task LoadAsync(params string[] databases) => AskAsync($"load {string.Join(' ', databases)}");

    /// <summary>The status, and then its reasons.</summary>
    public async Task<string> HealthAsync() => (await AskAsync("health")).TrimEnd();

    public Task PauseAsync() => _worker.SignalAsync("STOP");

    public Task ResumeAsync() => _worker.SignalAsync("CONT");

    public async Task StopAsync()
    {
        _worker.Send("stop");
        Assert.Equal(0, await _worker.ExitCodeAsync());
        await _listening;
    }

    public async Task KillAsync()
    {
        await _worker.KillAsync();
        await _listening;
    }

    public ValueTask DisposeAsync() => _worker.DisposeAsync();

    private async Task<string> AskAsync(string command)
    {
        _worker.Send(command);
        return await _replies.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(3));
    }

    private Task Listen(Worker worker) => Task.Run(async () =>
    {
        while ((await worker.ReadLineAsync())?.Split(' ', 2) is [string first, string rest])
        {
            if (first == "reply")
            {
                _replies.Writer.TryWrite(rest);
                continue;
            }

            Told[int.Parse(first, CultureInfo.InvariantCulture)] = rest;
            Interlocked.Add(ref _commits, rest == "committed" ? 1 : 0);
        }

        _replies.Writer.Complete(new InvalidOperationException($"Replica {Number} has ended."));
    });
}
