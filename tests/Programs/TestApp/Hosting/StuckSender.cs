using Ccr.Messaging;

namespace Ccr.TestApp.Hosting;

/// <summary>Never returns, so that the worker keeps its messages and the sender's lock.</summary>
internal sealed class StuckSender : IMessageSender
{
    public static TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        Called.TrySetResult();
        return new TaskCompletionSource<IReadOnlyList<RejectedMessage>>().Task;
    }
}
