using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;

namespace Ccr.TestApp.CommitWays;

/// <summary>One TCP connection for the orders of all transactions and their answers, one on each line.</summary>
internal sealed class HandLink(Socket socket) : IDisposable
{
    private static long s_sent;

    private readonly ConcurrentDictionary<string, TaskCompletionSource> _unanswered = [];
    private readonly NetworkStream _stream = new(WithoutDelay(socket), ownsSocket: true);
    private readonly Lock _sending = new();

    /// <summary>The messages that this process has sent.</summary>
    public static long Sent => Interlocked.Read(ref s_sent);

    public Task AskAsync(string order, string id)
    {
        TaskCompletionSource answer = _unanswered[id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Send(order, id);
        return answer.Task;
    }

    /// <summary>Reads until the connection ends. The side that only asks has nothing to obey.</summary>
    public async Task ReadAsync(Func<string, string, Task>? obey = null)
    {
        using StreamReader lines = new(_stream, leaveOpen: true);
        while ((await lines.ReadLineAsync())?.Split(' ') is [var order, var id])
        {
            if (obey is not null)
            {
                _ = AnswerAsync(obey(order, id), id);
            }
            else if (_unanswered.TryRemove(id, out TaskCompletionSource? answer))
            {
                _ = order == "done" ? answer.TrySetResult() : answer.TrySetException(new IOException($"{id} failed."));
            }
        }
    }

    public void Dispose() => _stream.Dispose();

    private static Socket WithoutDelay(Socket socket)
    {
        socket.NoDelay = true;
        return socket;
    }

    private async Task AnswerAsync(Task work, string id)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Send(work.IsCompletedSuccessfully ? "done" : "failed", id);
    }

    private void Send(string word, string id)
    {
        Interlocked.Increment(ref s_sent);
        lock (_sending)
        {
            _stream.Write(Encoding.ASCII.GetBytes($"{word} {id}\n"));
        }
    }
}
