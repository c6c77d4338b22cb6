using System.Diagnostics;
using Ccr.AtomicActionLog;
using Ccr.Bench.Log;
using Ccr.Protocol.Messages;

namespace Ccr.Bench.TwoNode;

/// <summary>
/// The log records of a commit over two nodes, without managers, Servers or messages. A client waits for the flush of
/// log-ready in one log, and then for log-commit in the other. The forget records join a later flush. Concurrent
/// clients share flushes, as they do in a manager.
/// </summary>
internal sealed class FlushesAlone(LogScratch scratch, int clientsMax) : IDisposable
{
    private readonly SharedLog _subordinate = new(scratch, "subordinate", clientsMax);
    private readonly SharedLog _root = new(scratch, "root", clientsMax);
    private long _transactions;

    /// <summary>The number of commits that the clients finish in this time.</summary>
    internal async Task<int> CountAsync(int clients, int seconds)
    {
        long end = Stopwatch.GetTimestamp() + (seconds * Stopwatch.Frequency);
        return (await Task.WhenAll(Enumerable.Range(0, clients).Select(client => LoopAsync(client, end)))).Sum();
    }

    public void Dispose()
    {
        _subordinate.Dispose();
        _root.Dispose();
    }

    private async Task<int> LoopAsync(int client, long end)
    {
        int commits = 0;
        for (; Stopwatch.GetTimestamp() < end; commits++)
        {
            long number = Interlocked.Increment(ref _transactions);
            LogReady ready = LogScratch.Ready(number);
            await _subordinate.FlushAsync(client, ready);
            await _root.FlushAsync(client, LogScratch.Commit(number));
            _subordinate.Append(client, new Forget(ready.Action, ready.Branch, Outcome.Committed));
            _root.Append(client, LogScratch.Forget(number));
        }

        return commits;
    }

    /// <summary>A log with one lane of its writer for each client.</summary>
    private sealed class SharedLog : IDisposable
    {
        private const long LimitBytes = 256L << 20;

        private readonly FasterAtomicActionLog _log;
        private readonly LogWriter _writer;
        private readonly long[] _appended;
        private readonly Waiter?[] _waiters;

        public SharedLog(LogScratch scratch, string name, int clients)
        {
            _appended = new long[clients];
            _waiters = new Waiter?[clients];
            _log = scratch.Open(name, LimitBytes);
            _writer = new LogWriter(_log, clients, OnFlushed, Environment.FailFast);
        }

        public void Append(int client, LogContent record, bool isForced = false)
        {
            _appended[client]++;
            _writer.Hand(client, [(record, isForced)], writes: false);
        }

        public Task FlushAsync(int client, LogContent record)
        {
            Waiter waiter = new(_appended[client] + 1, new(TaskCreationOptions.RunContinuationsAsynchronously));
            Volatile.Write(ref _waiters[client], waiter);
            Append(client, record, isForced: true);
            return waiter.Flushed.Task;
        }

        public void Dispose()
        {
            _writer.Dispose();
            _log.Dispose();
        }

        private void OnFlushed(int client, long position)
        {
            if (Volatile.Read(ref _waiters[client]) is { } waiter && waiter.Position <= position)
            {
                waiter.Flushed.TrySetResult();
            }
        }
    }

    private sealed record Waiter(long Position, TaskCompletionSource Flushed);
}
