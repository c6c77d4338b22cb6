using System.Diagnostics.CodeAnalysis;
using Ccr.Messaging;
using Ccr.Runtime.Messaging.Jobs;

namespace Ccr;

/// <content>The inbox and the outbox (ADR 0034).</content>
public sealed partial class CcrBuilder
{
    private static readonly TimeSpan DefaultRetention = TimeSpan.FromDays(7);
    private static readonly TimeSpan LongestRetention = TimeSpan.FromDays(36_500);

    private InboxSetup? _inbox;

    internal OutboxSetup? Outbox { get; private set; }

    /// <summary>Handlers need an inbox. By default it is in the outbox's database.</summary>
    internal InboxSetup? Inbox =>
        _inbox ?? (Outbox is not null && Routes.Handlers.Count > 0 ? new(Outbox.Database, DefaultRetention) : null);

    internal JobRoutes Routes { get; } = new();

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

    /// <summary>Enables <see cref="CcrRuntime.Outbox"/> without a broker, for the handlers of AddHandler.</summary>
    /// <param name="database">The name of a database that most of the sending transactions change anyway.</param>
    public CcrBuilder AddOutbox(string database) => Add(new OutboxSetup(database, null, NeedsContainer: false));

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
        _inbox = _inbox is null ? new InboxSetup(database, kept)
            : throw new InvalidOperationException("AddInbox is called twice, and a program has one inbox.");
        return this;
    }

    /// <summary>
    /// Handles the outbox's messages for a destination in this program. Any replica with this handler runs each of them
    /// after its commit, in a transaction of its own. Its writes take effect once.
    /// </summary>
    /// <typeparam name="THandler">Is created in a new scope for each attempt, inside the transaction.</typeparam>
    /// <param name="destination">The destination, which no longer goes to a broker.</param>
    /// <param name="options">The concurrency, the attempts and the transaction's options.</param>
    public CcrBuilder AddHandler<[DynamicallyAccessedMembers(ScopedHandler.Constructors)] THandler>(
        string destination, MessageHandlerOptions? options = null)
        where THandler : class, IMessageHandler
    {
        Routes.NeedsContainer = true;
        return AddHandler(destination, ScopedHandler.HandleAsync<THandler>, options);
    }

    /// <summary>The same with a function, which needs no host.</summary>
    /// <param name="destination">The destination, which no longer goes to a broker.</param>
    /// <param name="handle">Runs in the transaction. It is not called for a duplicate.</param>
    /// <param name="options">The concurrency, the attempts and the transaction's options.</param>
    public CcrBuilder AddHandler(
        string destination, Func<CcrRuntime, OutboxMessage, CancellationToken, Task> handle,
        MessageHandlerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        AddLocalDestination(destination);
        return Routes.Handlers.TryAdd(destination, new JobHandler(destination, handle, options ?? new())) ? this
            : throw new InvalidOperationException($"AddHandler is called twice for the destination '{destination}'.");
    }

    /// <summary>
    /// Lets this program send to a destination whose handler only other replicas of the application have.
    /// </summary>
    public CcrBuilder AddLocalDestination(string destination)
    {
        MessageLimits.CheckName(destination, "destination", nameof(destination));
        Routes.Local.Add(destination);
        return this;
    }

    private CcrBuilder Add(OutboxSetup outbox)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(outbox.Database, "database");
        Routes.HasBroker = outbox.Sender is not null;
        Outbox = Outbox is null ? outbox
            : throw new InvalidOperationException("AddOutbox is called twice, and a program has one outbox.");
        return this;
    }
}

/// <summary>How a replica runs the messages of a local destination.</summary>
public sealed record MessageHandlerOptions
{
    private const int ConcurrencyMax = 1_000;

    /// <summary>How many messages each replica handles at once, up to 1,000. The default is 8.</summary>
    public int Concurrency
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, ConcurrencyMax);
            field = value;
        }
    } = 8;

    /// <summary>How often the handler may fail before its message becomes a dead letter. The default is 5.</summary>
    public int AttemptsMax
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
            field = value;
        }
    } = 5;

    /// <summary>The isolation level and the timeout of the handler's transaction.</summary>
    public CcrRunOptions? RunOptions { get; init; }
}

internal sealed record OutboxSetup(
    string Database, Func<IServiceProvider?, IMessageSender>? Sender, bool NeedsContainer);

internal sealed record InboxSetup(string Database, TimeSpan Retention);
