using System.Data.Common;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Messaging;

/// <summary>Remembers the IDs of handled messages in the transaction, so that each takes effect once.</summary>
public sealed class Inbox : ICcrInbox
{
    private readonly CcrRuntime _runtime;

    internal Inbox(CcrRuntime runtime) => _runtime = runtime;

    /// <summary>
    /// Records a message in the current transaction. Call it first, and acknowledge the message after the commit. It
    /// waits while another transaction handles the same message.
    /// </summary>
    /// <param name="consumer">The handler's name. Each consumer handles a message once.</param>
    /// <param name="messageId">The ID that the message has in every delivery.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False for a duplicate, which must not be handled again.</returns>
    /// <exception cref="ArgumentException">A name is empty, or longer than 200 bytes. Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">There is no transaction, or the tables cannot be used.</exception>
    public async ValueTask<bool> TryAddAsync(
        string consumer, string messageId, CancellationToken cancellationToken = default)
    {
        MessageLimits.CheckName(consumer, "consumer's name", nameof(consumer));
        MessageLimits.CheckName(messageId, "message's ID", nameof(messageId));
        InboxKeeper inbox = (await _runtime.PartsAsync(cancellationToken).ConfigureAwait(false)).Messages!.Inbox!;
        await inbox.ProvideAsync(cancellationToken).ConfigureAwait(false);
        MessageDatabase database = inbox.Database;
        XaConnection connection = await _runtime.OpenAsync(database.Name, cancellationToken).ConfigureAwait(false);
        connection.Branch.TwoPhase?.HasReceived = true; // also for a duplicate, whose first row may not be replicated
        try
        {
            return await database.Statements.TryAddToInboxAsync(
                connection, database.NameOnServer,
                [new("consumer", consumer), new("id", messageId), new("seconds", inbox.RetentionSeconds)],
                cancellationToken).ConfigureAwait(false);
        }
        catch (DbException e) when (MessageSql.IsMissingTable(e))
        {
            inbox.Forget();
            throw;
        }
    }
}
