using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol.Messages;

namespace Ccr;

/// <content>The outbox and the inbox, with the real limits.</content>
public sealed partial class FakeCcr : ICcrOutbox, ICcrInbox
{
    private readonly List<OutboxMessage> _messages = [];
    private readonly HashSet<(string Consumer, string Id)> _received = [];

    /// <summary>The messages of all committed transactions, in order.</summary>
    public IReadOnlyList<OutboxMessage> Messages => CopyOf(_messages);

    /// <inheritdoc/>
    public async ValueTask<string> SendAsync(
        string destination, ReadOnlyMemory<byte> body, string? key = null,
        CancellationToken cancellationToken = default)
    {
        OutboxMessage message = new(destination, body) { Key = key };
        await SendAsync(message, cancellationToken).ConfigureAwait(false);
        return message.Id;
    }

    /// <inheritdoc/>
    public ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken = default)
    {
        Outbox.Check(message);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_lock)
        {
            Running(nameof(SendAsync)).Messages.Add(message with { Body = message.Body.ToArray() });
            return ValueTask.CompletedTask;
        }
    }

    /// <inheritdoc/>
    public ValueTask<bool> TryAddAsync(
        string consumer, string messageId, CancellationToken cancellationToken = default)
    {
        MessageLimits.CheckName(consumer, "consumer's name", nameof(consumer));
        MessageLimits.CheckName(messageId, "message's ID", nameof(messageId));
        cancellationToken.ThrowIfCancellationRequested();
        return AddAsync(Running(nameof(TryAddAsync)), (consumer, messageId), cancellationToken);
    }

    /// <summary>Adds an inbox entry. It waits while another attempt holds the same entry, as for a row lock.</summary>
    private async ValueTask<bool> AddAsync(FakeAttempt attempt, (string, string) entry, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, attempt.TimedOut);
        while (true)
        {
            FakeAttempt? owner;
            lock (_lock)
            {
                owner = _running.Find(one => one != attempt && one.Received.Contains(entry));
                if (owner is null)
                {
                    return !_received.Contains(entry) && attempt.Received.Add(entry);
                }

                for (FakeAttempt? waiting = owner; waiting is not null; waiting = waiting.WaitsFor)
                {
                    if (waiting == attempt)
                    {
                        attempt.WinnerEnded = owner.Ended.Task;
                        throw new CcrRefusedException(
                            new Refusal(RefusalCode.Deadlock, "Two transactions wait for each other's inbox entries."));
                    }
                }

                attempt.WaitsFor = owner;
            }

            await owner.Ended.Task.WaitAsync(linked.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_lock)
            {
                attempt.WaitsFor = null;
            }

            linked.Token.ThrowIfCancellationRequested();
        }
    }
}
