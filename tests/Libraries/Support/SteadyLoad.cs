using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ccr.TestSupport;

/// <summary>Starts calls at a steady rate. It leaves a call out while too many others are running.</summary>
internal sealed class SteadyLoad : IAsyncDisposable
{
    private readonly ConcurrentQueue<double> _milliseconds = [];
    private readonly Task _running;
    private volatile bool _isStopping;

    public SteadyLoad(int perSecond, int atOnce, Func<Task> call) =>
        _running = Task.Run(() => RunAsync(perSecond, atOnce, call));

    /// <summary>The number of calls that have succeeded.</summary>
    public int Count => _milliseconds.Count;

    public double MedianMs => _milliseconds.Order().ElementAt(Count / 2);

    public ConcurrentQueue<Exception> Errors { get; } = [];

    /// <summary>Waits for the running calls.</summary>
    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await _running;
    }

    private async Task RunAsync(int perSecond, int atOnce, Func<Task> call)
    {
        List<Task> running = [];
        long began = Stopwatch.GetTimestamp();
        for (int due = 0; !_isStopping; await Task.Delay(TimeSpan.FromMilliseconds(5)))
        {
            running.RemoveAll(one => one.IsCompleted);
            for (; due < Stopwatch.GetElapsedTime(began).TotalSeconds * perSecond; due++)
            {
                running.AddRange(running.Count < atOnce ? [Task.Run(() => TimeAsync(call))] : []);
            }
        }

        await Task.WhenAll(running);
    }

    private async Task TimeAsync(Func<Task> call)
    {
        long began = Stopwatch.GetTimestamp();
        if (await Record.ExceptionAsync(call) is { } error)
        {
            Errors.Enqueue(error);
        }
        else
        {
            _milliseconds.Enqueue(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
    }
}
