namespace Ccr.CcrManager.Operator;

/// <summary>
/// The questions of one kind on one session or link. While an answer is overdue, no further question is sent. So a
/// process that hangs delays only one question, and its connection's buffer does not fill.
/// </summary>
internal sealed class PeerQuestions<TAnswer>
    where TAnswer : class
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Question> _open = [];
    private long _lastReference;

    /// <summary>Returns null if there is no answer in time.</summary>
    public async Task<TAnswer?> AskAsync(Action<long> send, TimeSpan timeout, TimeProvider time)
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

    public void Take(long reference, TAnswer answer)
    {
        lock (_lock)
        {
            _open.Remove(reference, out Question? question);
            question?.SetResult(answer);
        }
    }

    private sealed class Question() : TaskCompletionSource<TAnswer>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public bool IsOverdue { get; set; }
    }
}
