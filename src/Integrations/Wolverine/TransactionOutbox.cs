using System.Transactions;
using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Wolverine;
using Wolverine.Persistence.Durability;
using Wolverine.Runtime;

namespace Ccr.Messaging;

/// <summary>
/// The messages that one bus publishes in one Ccr transaction. Durable ones are stored in that transaction. All are
/// taken from the bus before Wolverine would send them, and are sent after the commit.
/// </summary>
internal sealed class TransactionOutbox : IEnvelopeTransaction
{
    private readonly Lock _lock = new();
    private readonly List<Envelope> _envelopes = [];
    private readonly MessageBus _bus;
    private readonly EnvelopeTables _tables;
    private readonly object _transaction;
    private readonly IEnvelopeTransaction? _previous;
    private Envelope? _reply;
    private bool _isDetached;

    private TransactionOutbox(MessageBus bus, string database, object transaction) =>
        (_bus, _tables, _transaction, _previous) = (bus, new(bus, database), transaction, bus.Transaction);

    public IReadOnlyList<Envelope> Envelopes => _envelopes;

    /// <summary>
    /// The context of an IDbContextOutbox, which sends directly after it has saved. The public property is found by
    /// name, because a reference to its package would give every application EF Core's design tools.
    /// </summary>
    private DbContext? Saving => MessagingNames.OutboxContext.ValueOf(_previous) as DbContext;

    public static void Attach(MessageBus bus, string database, object transaction, Envelope first)
    {
        TransactionOutbox outbox = new(bus, database, transaction);
        Savepoint.Outside(() => outbox._tables.Ccr.AfterCommit(outbox.SendAsync));
        outbox._tables.NoteSavepoint(first);
        outbox._envelopes.Add(first);
        bus.EnlistInOutbox(outbox);
        outbox.Saving?.SavedChanges += outbox.OnSaved;
        (transaction as Transaction)?.TransactionCompleted += (_, _) => outbox.Detach();
    }

    /// <summary>Takes the messages of a Ccr transaction from the bus. Returns null if the bus has none.</summary>
    public static TransactionOutbox? Detach(MessageBus bus)
    {
        TransactionOutbox? outbox = bus.Transaction as TransactionOutbox;
        outbox?.Detach();
        return outbox;
    }

    /// <summary>Holds back the reply to a request, for <see cref="ReturnReply"/>.</summary>
    public void KeepReply(Envelope request) => _reply = _envelopes.Find(
        one => one.MessageType == request.ReplyRequested && one.Destination == request.ReplyUri
            && !_tables.IsUndone(one));

    /// <summary>
    /// Puts the reply back into the context after the commit. Wolverine reports a failure unless it finds the reply
    /// there.
    /// </summary>
    public void ReturnReply(MessageContext context) => Fill(context, _reply is null ? [] : [_reply]);

    /// <summary>Adds a message. Returns false if the bus now works in another transaction, or in none.</summary>
    public bool TryAdd(object? transaction, Envelope envelope)
    {
        lock (_lock)
        {
            bool isOwn = !_isDetached && _transaction.Equals(transaction);
            if (isOwn)
            {
                _tables.NoteSavepoint(envelope);
                _envelopes.Add(envelope);
            }

            return isOwn;
        }
    }

    public Task PersistOutgoingAsync(Envelope envelope) => _tables.AddOutgoingAsync(envelope);

    public async Task PersistOutgoingAsync(Envelope[] envelopes)
    {
        foreach (Envelope envelope in envelopes)
        {
            await _tables.AddOutgoingAsync(envelope).ConfigureAwait(false);
        }
    }

    public Task PersistIncomingAsync(Envelope envelope) => _tables.AddIncomingAsync(envelope);

    /// <summary>Does nothing, because only the owner of the Ccr transaction ends it.</summary>
    public ValueTask RollbackAsync() => ValueTask.CompletedTask;

    public Task<bool> TryMakeEagerIdempotencyCheckAsync(
        Envelope envelope, DurabilitySettings settings, CancellationToken cancellation) => Task.FromResult(true);

    private void OnSaved(object? sender, SavedChangesEventArgs saved) => Detach();

    private Task SendAsync()
    {
        Detach();
        MessageContext sender = new(_bus.Runtime);
        Fill(sender, [.. _envelopes.Where(one => !ReferenceEquals(one, _reply) && !_tables.IsUndone(one))]);
        return sender.FlushOutgoingMessagesAsync();
    }

    /// <summary>Adds messages to a context, so that its next flush sends them without storing them again.</summary>
    private void Fill(MessageContext context, Envelope[] envelopes)
    {
        if (envelopes.Length > 0)
        {
            _ = ((IEnvelopeTransaction)context).PersistOutgoingAsync(envelopes); // only adds them to its list
            context.EnlistInOutbox(this);
        }
    }

    /// <summary>
    /// Restores the bus to its state before the transaction. None of the Wolverine methods that this calls does I/O.
    /// </summary>
    private void Detach()
    {
        lock (_lock)
        {
            if (_isDetached)
            {
                return;
            }

            _isDetached = true;
            Saving?.SavedChanges -= OnSaved;
            if (_bus.Transaction == this && _bus is MessageContext context)
            {
                Envelope[] earlier =
                    [.. context.Outstanding.Except<Envelope>(_envelopes, ReferenceEqualityComparer.Instance)];
                _ = context.ClearAllAsync().AsTask();
                IEnvelopeTransaction lists = context;
                _ = lists.PersistOutgoingAsync(earlier);
                Array.ForEach(_previous == context ? earlier : [], one => lists.PersistIncomingAsync(one));
            }

            if (_bus.Transaction is null || _bus.Transaction == this)
            {
                _bus.EnlistInOutbox(_previous!);
            }
        }
    }
}
