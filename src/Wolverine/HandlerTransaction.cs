using System.ComponentModel;
using System.Transactions;
using Ccr.Client;
using Wolverine;
using Wolverine.Persistence.Durability;
using Wolverine.Runtime;

namespace Ccr.Messaging;

/// <summary>The transaction of one handler. Only Wolverine's generated code calls it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HandlerTransaction
{
    private readonly MessageContext _context;
    private readonly Envelope _incoming;
    private readonly EnvelopeTables _tables;
    private readonly Func<CancellationToken, Task> _handle;
    private TransactionOutbox? _published, _inDoubt;

    private HandlerTransaction(MessageContext context, Func<CancellationToken, Task> handle)
    {
        (_context, _incoming, _handle) = (context, context.Envelope!, handle);
        _tables = new(context, context.Runtime.Options.MetadataRules.OfType<PublishRule>().First().Database);
    }

    /// <summary>False for InvokeAsync, which has no inbox row, and joins its caller's transaction.</summary>
    private bool IsReceived => _incoming.Destination is not null;

    private bool HasInbox => IsReceived && _context.Storage is not NullMessageStore;

    /// <summary>Runs a handler and commits, unless the inbox says that its message was handled.</summary>
    /// <param name="context">The handler's context.</param>
    /// <param name="isTransactional">False for a handler that begins its transactions itself, or has none.</param>
    /// <param name="handle">The handler with its middleware.</param>
    /// <param name="cancellationToken">Rolls the transaction back.</param>
    public static async Task RunAsync(
        MessageContext context, bool isTransactional, Func<CancellationToken, Task> handle,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(handle);
        try
        {
            await (isTransactional
                ? new HandlerTransaction(context, handle).RunAsync(cancellationToken)
                : handle(cancellationToken)).ConfigureAwait(false);
        }
        finally
        {
            TransactionOutbox.Detach(context); // Wolverine sends what the context still holds
        }
    }

    private async Task RunAsync(CancellationToken cancellation)
    {
        if (!IsReceived)
        {
            await _tables.Ccr.RunAsync(AttemptAsync, cancellation).ConfigureAwait(false);
            return;
        }

        // A queue's worker inherits the ambient transaction of the code that first used the queue.
        using TransactionScope outside = new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
        using IDisposable nothing = CcrAmbient.EnterNothing();
        try
        {
            await _tables.Ccr.RunAsync(AttemptAsync, cancellation).ConfigureAwait(false);
        }
        catch (CcrOutcomeUnknownException unknown) when (HasInbox)
        {
            await ResolveAsync(unknown, cancellation).ConfigureAwait(false);
        }

        _incoming.Status = EnvelopeStatus.Handled;
        _published?.ReturnReply(_context);
    }

    /// <summary>The next attempt waits for the inbox row, and so learns the outcome from the database.</summary>
    private async Task ResolveAsync(CcrOutcomeUnknownException unknown, CancellationToken cancellation)
    {
        _inDoubt = _published;
        try
        {
            await _tables.Ccr.RunAsync(AttemptAsync, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            throw new CcrOutcomeUnknownException(unknown.Action, unknown.Message, e);
        }
    }

    private async Task AttemptAsync(CancellationToken cancellation)
    {
        _published = null;
        if (HasInbox && !await _tables.TryMarkHandledAsync(_incoming, cancellation).ConfigureAwait(false))
        {
            await _tables.DisownAsync(_inDoubt?.Envelopes ?? [], cancellation).ConfigureAwait(false);
            return;
        }

        try
        {
            await _handle(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _published = TransactionOutbox.Detach(_context);
        }

        if (IsReceived && _incoming.ReplyRequested is not null)
        {
            _published?.KeepReply(_incoming);
        }
    }
}
