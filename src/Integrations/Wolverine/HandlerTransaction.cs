using System.ComponentModel;
using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Escapes;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Wolverine;
using Wolverine.Persistence.Durability;
using Wolverine.Runtime;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Messaging;

/// <summary>The transaction of one handler. Only Wolverine's generated code calls it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HandlerTransaction
{
    private readonly MessageContext _context;
    private readonly Envelope _incoming;
    private readonly EnvelopeTables _tables;
    private readonly Func<CancellationToken, Task> _handle;
    private readonly CcrRunOptions _options;
    private readonly DateTimeOffset? _scheduled;
    private TransactionOutbox? _published, _inDoubt;
    private DateTimeOffset? _rescheduled;

    private HandlerTransaction(MessageContext context, CcrRunOptions options, Func<CancellationToken, Task> handle)
    {
        (_context, _incoming, _handle) = (context, context.Envelope!, handle);
        _options = options with { IsOfConsumer = IsReceived };
        _scheduled = _incoming.ScheduledTime;
        _tables = new(context, context.Runtime.Options.MetadataRules.OfType<PublishRule>().First().Database);
    }

    /// <summary>False for InvokeAsync, which has no inbox row, and joins its caller's transaction.</summary>
    private bool IsReceived => _incoming.Destination is not null;

    private bool HasInbox => IsReceived && _context.Storage is not NullMessageStore;

    /// <summary>Runs a handler and commits, unless the inbox shows that its message was already handled.</summary>
    /// <param name="context">The handler's context.</param>
    /// <param name="isTransactional">False for a handler that begins its transactions itself, or has none.</param>
    /// <param name="handle">The handler with its middleware.</param>
    /// <param name="cancellationToken">Rolls the transaction back.</param>
    public static Task RunAsync(
        MessageContext context, bool isTransactional, Func<CancellationToken, Task> handle,
        CancellationToken cancellationToken) =>
        RunCoreAsync(context, isTransactional ? new CcrRunOptions() : null, handle, cancellationToken);

    /// <summary>Runs a transactional handler with its own timeout and isolation level.</summary>
    /// <param name="context">The handler's context.</param>
    /// <param name="timeoutSeconds">
    /// Wolverine's timeout for the handler. It can only lengthen the transaction's timeout.
    /// </param>
    /// <param name="isolation">The transaction's isolation level.</param>
    /// <param name="handle">The handler with its middleware.</param>
    /// <param name="cancellationToken">Rolls the transaction back.</param>
    public static Task RunAsync(
        MessageContext context, long timeoutSeconds, IsolationLevel isolation, Func<CancellationToken, Task> handle,
        CancellationToken cancellationToken)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(timeoutSeconds), standard = TransactionManager.DefaultTimeout;
        CcrRunOptions options = new()
        {
            IsolationLevel = isolation,
            Timeout = timeout > standard && standard != TimeSpan.Zero ? timeout : null,
        };
        return RunCoreAsync(context, options, handle, cancellationToken);
    }

    /// <summary>Runs the AfterCommit methods of a handler and of its middleware when Ccr has committed.</summary>
    public static void AfterCommit(MessageContext context, Func<Task> methods)
    {
        ArgumentNullException.ThrowIfNull(context);
        context.Runtime.Services.GetRequiredService<CcrRuntime>().AfterCommit(methods);
    }

    /// <summary>
    /// Lets the calling method write only in Wolverine's own transaction, until the result is disposed of.
    /// </summary>
    /// <param name="handler">The name of the handler or the endpoint.</param>
    /// <param name="reason">The feature that has given it Wolverine's transaction.</param>
    /// <param name="context">The context that has this transaction, if there is one.</param>
    public static IDisposable GuardOwn(string handler, string reason, DbContext? context) => LibraryTransaction.Begin(
        $"{handler} has Wolverine's transaction, because of {reason}, and that covers only one connection. Send a "
        + "message to a handler that makes the write in Ccr's transaction. A handler gets that transaction unless it "
        + "is a saga, or has AutoApplyTransactions or [Transactional]. If the write is meant to stay when the handler "
        + "fails, put it in CcrRuntime.RunAsync.",
        session => context is not null && context.Database.IsRelational() && session == SessionOf(context));

    private static DbConnection SessionOf(DbContext context)
    {
        DbConnection connection = context.Database.GetDbConnection();
        return (connection as IStatementOwner)?.Outside?.Session ?? connection;
    }

    private static async Task RunCoreAsync(
        MessageContext context, CcrRunOptions? options, Func<CancellationToken, Task> handle,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(handle);
        if (context.Envelope?.Destination is not null)
        {
            LibraryTransaction.Leave(); // a queue's worker may have inherited that of another handler
        }

        try
        {
            await (options is not null
                ? new HandlerTransaction(context, options, handle).RunAsync(cancellationToken)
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
            await _tables.Ccr.RunAsync(AttemptAsync, _options, cancellation).ConfigureAwait(false);
            return;
        }

        // A queue's worker inherits the ambient transaction of the code that first used the queue.
        using TransactionScope outside = new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
        using IDisposable nothing = CcrAmbient.EnterNothing();
        try
        {
            await _tables.Ccr.RunAsync(AttemptAsync, _options, cancellation).ConfigureAwait(false);
        }
        catch (CcrOutcomeUnknownException unknown) when (HasInbox)
        {
            await ResolveAsync(unknown, cancellation).ConfigureAwait(false);
        }

        if (_rescheduled is { } time)
        {
            await _context.ReScheduleAsync(time).ConfigureAwait(false);
        }
        else if (_incoming.ScheduledTime == _scheduled)
        {
            _incoming.Status = EnvelopeStatus.Handled;
        }

        _published?.ReturnReply(_context);
    }

    /// <summary>
    /// Resolves an unknown outcome by another attempt. That attempt waits for the inbox row, and so learns the outcome
    /// from the database.
    /// </summary>
    private async Task ResolveAsync(CcrOutcomeUnknownException unknown, CancellationToken cancellation)
    {
        _inDoubt = _published;
        try
        {
            await _tables.Ccr.RunAsync(AttemptAsync, _options, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            throw new CcrOutcomeUnknownException(unknown.Action, unknown.Message, e);
        }
    }

    /// <summary>Returns false if the message was handled, or a member of its batch was.</summary>
    private async Task<bool> TryMarkHandledAsync(CancellationToken cancellation)
    {
        Envelope[] members = WolverinePrivateApi.MembersOf(_incoming) ?? [_incoming];
        List<Envelope> fresh = [];
        foreach (Envelope member in members)
        {
            if (member.Destination is null || await _tables.TryMarkHandledAsync(member, cancellation)
                .ConfigureAwait(false))
            {
                fresh.Add(member);
            }
        }

        // A batch with a handled member cannot be split. Its unhandled members are sent again, and form a new batch.
        foreach (Envelope member in fresh.Count < members.Length ? fresh : [])
        {
            DeliveryOptions same = new() { TenantId = member.TenantId, GroupId = member.GroupId };
            member.Headers.ToList().ForEach(header => same.Headers[header.Key] = header.Value);
            await _context.EndpointFor(member.Destination ?? _incoming.Destination!).SendAsync(member.Message!, same)
                .ConfigureAwait(false);
        }

        return fresh.Count == members.Length;
    }

    private async Task AttemptAsync(CancellationToken cancellation)
    {
        (_published, _rescheduled, _incoming.ScheduledTime) = (null, null, _scheduled);
        try
        {
            if (HasInbox && !await TryMarkHandledAsync(cancellation).ConfigureAwait(false))
            {
                await _tables.DisownAsync(_inDoubt?.Envelopes ?? [], cancellation).ConfigureAwait(false);
                return;
            }

            using DeferringChannel? channel = HasInbox ? DeferringChannel.Install(_context) : null;
            await _handle(cancellation).ConfigureAwait(false);
            _rescheduled = channel?.Requested;
        }
        finally
        {
            _published = TransactionOutbox.Detach(_context);
        }

        if (HasInbox && (_rescheduled is not null || _incoming.ScheduledTime != _scheduled))
        {
            await _tables.UnmarkAsync(_incoming, cancellation).ConfigureAwait(false);
        }

        if (IsReceived && _incoming.ReplyRequested is not null)
        {
            _published?.KeepReply(_incoming);
        }
    }
}
