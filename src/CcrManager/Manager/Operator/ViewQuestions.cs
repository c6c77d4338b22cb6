using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Operator;

/// <summary>
/// The questions about open transactions on one session or link. While an answer is overdue, no further question is
/// sent. So a process that hangs delays only one list, and its connection's buffer does not fill.
/// </summary>
internal sealed class ViewQuestions
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Question> _open = [];
    private long _lastReference;

    /// <summary>Returns null if there is no answer in time.</summary>
    public async Task<OpenView?> AskAsync(Action<long> send, TimeSpan timeout, TimeProvider time)
    {
        Question question = new();
        long reference;
        lock (_lock)
        {
            if (_open.Values.Any(one => one.IsOverdue))
            {
                return null;
            }

            _open[reference = ++_lastReference] = question;
        }

        send(reference);
        try
        {
            return await question.Task.WaitAsync(timeout, time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            question.IsOverdue = true;
            return null;
        }
    }

    public void Take(long reference, OpenView view)
    {
        lock (_lock)
        {
            _open.Remove(reference, out Question? question);
            question?.SetResult(view);
        }
    }

    private sealed class Question() : TaskCompletionSource<OpenView>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public bool IsOverdue { get; set; }
    }
}
