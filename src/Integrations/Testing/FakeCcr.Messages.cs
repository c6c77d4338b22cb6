using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol.Messages;

namespace Ccr;

/// <content>The outbox and the inbox, with the real limits.</content>
public sealed partial class FakeCcr : ICcrOutbox, ICcrInbox
{
    private readonly List<OutboxMessage> _messages = [];
    private readonly HashSet<(string Consumer, string Id)> _received = [];
    private readonly Dictionary<string, IMessageHandler> _handlers = [];
    private readonly HashSet<int> _delivered = [];

    /// <summary>The messages of all committed transactions, and the compensations to deliver, in order.</summary>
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

    /// <summary>Lets <see cref="DeliverAsync"/> give the messages of a destination to a handler.</summary>
    public FakeCcr AddHandler(string destination, IMessageHandler handler)
    {
        MessageLimits.CheckName(destination, "destination", nameof(destination));
        ArgumentNullException.ThrowIfNull(handler);
        lock (_lock)
        {
            _handlers.Add(destination, handler);
        }

        return this;
    }

    /// <summary>
    /// Runs the handlers of the due <see cref="Messages"/>, each in RunAsync with the inbox. That includes the messages
    /// that they send. A handler's exception ends the call, and leaves its message for the next one.
    /// </summary>
    /// <param name="now">The time that decides which delayed messages are due. The default is the current time.</param>
    /// <param name="cancellationToken">Cancels the running handler.</param>
    /// <returns>The number of delivered messages.</returns>
    public async Task<int> DeliverAsync(DateTimeOffset? now = null, CancellationToken cancellationToken = default)
    {
        if (Current is { HasEnded: false })
        {
            throw new InvalidOperationException("Handlers run after the commit: call DeliverAsync outside RunAsync.");
        }

        int count = 0;
        for (; NextDue(now ?? DateTimeOffset.UtcNow) is var (index, message, handler); count++)
        {
            await RunAsync(
                async cancel =>
                {
                    if (await TryAddAsync(message.Destination, message.Id, cancel).ConfigureAwait(false))
                    {
                        await handler.HandleAsync(message with { NotBefore = null }, cancel).ConfigureAwait(false);
                    }
                },
                cancellationToken).ConfigureAwait(false);
            lock (_lock)
            {
                _delivered.Add(index);
            }
        }

        return count;
    }

    /// <inheritdoc/>
    public async Task<T> CallWithCompensationAsync<T>(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(call);
        OutboxMessage undo = new(destination, body.ToArray());
        Outbox.Check(undo);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_lock)
        {
            Running(nameof(CallWithCompensationAsync)).Compensations.Add(undo);
        }

        T result = await call(undo.Id, cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            Running(nameof(CallWithCompensationAsync)).ReturnedCalls.Add(undo.Id);
        }

        return result;
    }

    /// <inheritdoc/>
    public Task CallWithCompensationAsync(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task> call,
        CancellationToken cancellationToken = default) =>
        CallWithCompensationAsync(destination, body, Outbox.WithResult(call), cancellationToken);

    /// <summary>A delayed message comes after those that were due before it.</summary>
    private (int Index, OutboxMessage Message, IMessageHandler Handler)? NextDue(DateTimeOffset now)
    {
        lock (_lock)
        {
            return _messages.Index()
                .Where(one => !_delivered.Contains(one.Index) && _handlers.ContainsKey(one.Item.Destination)
                    && !(one.Item.NotBefore > now))
                .OrderBy(one => one.Item.NotBefore).Take(1).ToArray() is [var (index, message)]
                ? (index, message, _handlers[message.Destination])
                : null;
        }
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
