using System.Collections.Concurrent;
using System.Text;
using System.Transactions;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests;

/// <summary>A sender that keeps what it gets, and checks what an outbox promises to a sender.</summary>
public sealed class Broker : IMessageSender
{
    private readonly ConcurrentQueue<string> _violations = [];
    private int _calls, _failures;

    public ConcurrentQueue<OutboxMessage> Messages { get; } = [];

    /// <summary>The first copy of each message, in the order of arrival.</summary>
    public string[] Bodies => _violations.IsEmpty
        ? [.. Messages.DistinctBy(one => one.Id).Select(TextOf)]
        : throw new InvalidOperationException(string.Join(' ', _violations));

    public bool IsDown { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The calls that failed because it was down.</summary>
    public int Failures => Volatile.Read(ref _failures);

    public Func<string, bool> Rejects { get; set; } = _ => false;

    /// <summary>Runs before a batch is taken, and may throw.</summary>
    public Func<string[], Task> Before { get; set; } = _ => Task.CompletedTask;

    public static string TextOf(OutboxMessage message) => Encoding.UTF8.GetString(message.Body.Span);

    public Task HasAsync(string body) => Until.TrueAsync(() => Bodies.Contains(body), $"{body} arrives", 60_000);

    public Task HasAsync(int count) => Until.TrueAsync(() => Bodies.Length >= count, $"{count} arrive", 120_000);

    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        Check(Interlocked.Increment(ref _calls) == 1, "Two calls overlap.");
        try
        {
            Check(Transaction.Current is null, "It is called in a transaction.");
            Check(messages.CountBy(one => one.Key ?? one.Id).All(key => key.Value == 1), "A key is in a batch twice.");
            if (IsDown)
            {
                Interlocked.Increment(ref _failures);
                throw new IOException("The broker is down");
            }

            await Before([.. messages.Select(TextOf)]);
            ILookup<bool, OutboxMessage> rejected = messages.Reverse().ToLookup(one => Rejects(TextOf(one)));
            rejected[false].ToList().ForEach(Messages.Enqueue);
            return [.. rejected[true].Select(one => new RejectedMessage(one, "No such queue"))];
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }

    private void Check(bool holds, string violation)
    {
        if (!holds)
        {
            _violations.Enqueue(violation);
        }
    }
}
