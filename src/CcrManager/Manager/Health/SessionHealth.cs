using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Health;

/// <summary>Asks the Server or Client of one session for its part of the health report.</summary>
internal sealed class SessionHealth(Session session, TimeProvider time)
{
    private readonly Probe<NodeHealth?> _probe = new(TimeSpan.FromSeconds(6), time);
    private volatile Question _last = new(0);

    /// <summary>True once the Server or Client has announced a clean stop.</summary>
    public bool IsLeaving { get; private set; }

    /// <summary>Returns null if the session has ended.</summary>
    /// <exception cref="TimeoutException">The Server or Client does not answer.</exception>
    public Task<NodeHealth?> AskAsync(CancellationToken cancellation) => _probe.AskAsync(
        _ =>
        {
            Question question = _last = new Question(_last.Reference + 1);
            session.Send(new AskHealth(question.Reference));
            return session.IsDown ? Task.FromResult<NodeHealth?>(null) : question.Task;
        },
        cancellation);

    public void Take(NodeHealth answer)
    {
        IsLeaving |= answer.Reference == 0;
        if (_last is var question && question.Reference == answer.Reference)
        {
            question.TrySetResult(answer);
        }
    }

    public void SessionEnded() => _last.TrySetResult(null);

    private sealed class Question(long reference)
        : TaskCompletionSource<NodeHealth?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Reference { get; } = reference;
    }
}
