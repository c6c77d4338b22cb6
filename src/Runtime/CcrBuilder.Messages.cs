using Ccr.Messaging;

namespace Ccr;

/// <content>The inbox and the outbox (ADR 0034).</content>
public sealed partial class CcrBuilder
{
    private static readonly TimeSpan DefaultRetention = TimeSpan.FromDays(7);
    private static readonly TimeSpan LongestRetention = TimeSpan.FromDays(36_500);

    internal OutboxSetup? Outbox { get; private set; }

    internal InboxSetup? Inbox { get; private set; }

    internal bool AllowsWolverineOutside { get; private set; }

    internal bool AllowsCapOutside { get; private set; }

    /// <summary>
    /// Lets a host start whose Wolverine lacks UseCcrTransactions. Its messages then leave even if the Ccr transaction
    /// that has sent them is rolled back.
    /// </summary>
    public CcrBuilder AllowWolverineOutside()
    {
        AllowsWolverineOutside = true;
        return this;
    }

    /// <summary>
    /// Lets a host start whose CAP lacks UseCcrTransactions. Its messages then leave even if the Ccr transaction that
    /// has sent them is rolled back.
    /// </summary>
    public CcrBuilder AllowCapOutside()
    {
        AllowsCapOutside = true;
        return this;
    }

    /// <summary>Enables <see cref="CcrRuntime.Outbox"/>. Its tables are created in this database.</summary>
    /// <param name="database">The name of a database that most of the sending transactions change anyway.</param>
    /// <param name="sender">Hands the messages to the broker. Dispose of it after Ccr has stopped.</param>
    public CcrBuilder AddOutbox(string database, IMessageSender sender)
    {
        ArgumentNullException.ThrowIfNull(sender);
        return Add(new OutboxSetup(database, _ => sender, NeedsContainer: false));
    }

    /// <summary>Enables <see cref="CcrRuntime.Outbox"/>, with a sender from the host's container.</summary>
    /// <param name="database">The name of a database that most of the sending transactions change anyway.</param>
    /// <param name="sender">Called when the first message is sent.</param>
    public CcrBuilder AddOutbox(string database, Func<IServiceProvider, IMessageSender> sender)
    {
        ArgumentNullException.ThrowIfNull(sender);
        return Add(new OutboxSetup(database, container => sender(container!), NeedsContainer: true));
    }

    /// <summary>Enables <see cref="CcrRuntime.Inbox"/>. Its table is created in this database.</summary>
    /// <param name="database">The name of a database that most of the handlers change anyway.</param>
    /// <param name="retention">How long a duplicate is recognized: 7 days by default, and at least a second.</param>
    public CcrBuilder AddInbox(string database, TimeSpan? retention = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        TimeSpan kept = retention ?? DefaultRetention;
        ArgumentOutOfRangeException.ThrowIfLessThan(kept, TimeSpan.FromSeconds(1), nameof(retention));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(kept, LongestRetention, nameof(retention));
        Inbox = Inbox is null ? new InboxSetup(database, kept)
            : throw new InvalidOperationException("AddInbox is called twice, and a program has one inbox.");
        return this;
    }

    private CcrBuilder Add(OutboxSetup outbox)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(outbox.Database, "database");
        Outbox = Outbox is null ? outbox
            : throw new InvalidOperationException("AddOutbox is called twice, and a program has one outbox.");
        return this;
    }
}

internal sealed record OutboxSetup(
    string Database, Func<IServiceProvider?, IMessageSender> Sender, bool NeedsContainer);

internal sealed record InboxSetup(string Database, TimeSpan Retention);
