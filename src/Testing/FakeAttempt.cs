using Ccr.Messaging;

namespace Ccr;

/// <summary>What one attempt of a <see cref="FakeCcr"/> has done. The fake's lock protects it.</summary>
internal sealed class FakeAttempt
{
    public List<OutboxMessage> Messages { get; } = [];

    public HashSet<(string Consumer, string Id)> Received { get; } = [];

    public List<Func<Task>> Callbacks { get; } = [];

    /// <summary>The error of an inner RunAsync, after which the attempt cannot commit.</summary>
    public Exception? InnerFailure { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Savepoints at one level run one at a time.</summary>
    public SemaphoreSlim SavepointTurn { get; } = new(1, 1);

    /// <summary>Returns the rollback to the present state.</summary>
    public Action Save()
    {
        (int messages, int callbacks, Exception? failure) = (Messages.Count, Callbacks.Count, InnerFailure);
        (string, string)[] received = [.. Received];
        return () =>
        {
            Messages.RemoveRange(messages, Messages.Count - messages);
            Callbacks.RemoveRange(callbacks, Callbacks.Count - callbacks);
            Received.IntersectWith(received);
            InnerFailure = failure;
        };
    }
}
