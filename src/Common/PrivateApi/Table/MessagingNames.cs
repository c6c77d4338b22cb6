using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for Wolverine and CAP.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class MessagingNames
{
    private const string EfCore = "Wolverine.EntityFrameworkCore", Frames = $"{EfCore}.Codegen";
    private const string Cap = "DotNetCore.CAP", CapOptions = $"{Cap}.PostgreSqlOptions, {Cap}.PostgreSql";
    private const string CapChannels = $"{Cap}.RabbitMQ.IConnectionChannelPool, {Cap}.RabbitMQ";
    private const string Endpoint = "Wolverine.Configuration.Endpoint, Wolverine";
    private const string Rabbit = "Wolverine.RabbitMQ";
    private const string RabbitTransport = $"{Rabbit}.Internal.RabbitMqTransport, {Rabbit}";
    private const string RabbitChannel = $"{Rabbit}.WolverineRabbitMqChannelOptions, {Rabbit}";

    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse WolverineHost = Rows.Guarantee(
        "Recognizes Wolverine in a host.", "The host does not start, because messages could leave after a rollback.");

    public static readonly NamedMember WolverineOptions = WolverineHost.Type("Wolverine.WolverineOptions, Wolverine");

    public static readonly LibraryUse Confirms = Rows.Guarantee(
        "Turns publisher confirms on, and makes a message to a queue mandatory.",
        "Wolverine does not start with Ccr, because messages could be lost.");

    public static readonly NamedMember
        ChannelOptions = Confirms.Property(RabbitTransport, "ChannelCreationOptions", "Action`1"),
        Tenants = Confirms.Property(RabbitTransport, "Tenants"),
        TenantTransport = Confirms.Property($"{Rabbit}.Internal.RabbitMqTenant, {Rabbit}", "Transport"),
        Mandatory = Confirms.Property(RabbitTransport, "RequirePublisherConfirms", "Boolean"),
        SendsConfirms = Confirms.Property(RabbitChannel, "PublisherConfirmationsEnabled", "Boolean"),
        AwaitsConfirms = Confirms.Property(RabbitChannel, "PublisherConfirmationTrackingEnabled", "Boolean");

    public static readonly LibraryUse Modes = Rows.Guarantee(
        "Tells `BufferedInMemory()` from an endpoint's default mode.",
        "Wolverine does not start with Ccr, because messages could be lost.");

    public static readonly NamedMember
        ListenerMode = Modes.Property(Endpoint, "ListenerRequestedMode", "Nullable`1"),
        SenderMode = Modes.Property(Endpoint, "SubscriberRequestedMode", "Nullable`1");

    public static readonly LibraryUse Batches = Rows.Guarantee(
        "Finds the members of a batch.",
        "Wolverine does not start with Ccr, because a batch could take effect twice.");

    public static readonly NamedMember Batch = Batches.Property("Wolverine.Envelope, Wolverine", "Batch", "Envelope[]");

    public static readonly LibraryUse Rescheduling = Rows.Convenience(
        "Delays `ReScheduleCurrentAsync` until the commit.",
        "A handler that reschedules its message waits until its timeout.");

    public static readonly NamedMember
        Channel = Rescheduling.Field("Wolverine.Runtime.MessageContext, Wolverine", "_channel", "IChannelCallback");

    public static readonly LibraryUse Features = Rows.Guarantee(
        "Recognizes `AutoApplyTransactions`.",
        "Wolverine does not start with Ccr, because a handler could get the wrong transaction.");

    public static readonly NamedMember
        AutoTransactions = Features.Type("Wolverine.Persistence.AutoApplyTransactions, Wolverine");

    public static readonly LibraryUse Idempotence = Rows.Convenience(
        "Leaves out the second inbox row of `[Idempotent]`.", "Such a handler waits until its timeout.");

    public static readonly NamedMember
        PersistHandled = Idempotence.Method("Wolverine.Runtime.MessageContext, Wolverine", "PersistHandledAsync");

    public static readonly LibraryUse Saving = Rows.Convenience(
        "Finds the context of Wolverine's own transaction.", "The writes of that context are rejected.");

    public static readonly NamedMember SaveChanges =
        Saving.Method("Microsoft.EntityFrameworkCore.DbContext, Microsoft.EntityFrameworkCore", "SaveChangesAsync");

    public static readonly LibraryUse Contexts = Rows.Guarantee(
        "Finds domain events, and the context of an outbox.",
        "Wolverine does not start with Ccr, because messages could be lost, or be sent before the commit.");

    public static readonly NamedMember
        OutboxContext = Contexts.Property($"{EfCore}.Internals.EfCoreEnvelopeTransaction, {EfCore}", "DbContext"),
        ContextBuilder = Contexts.Type($"{EfCore}.Internals.IDbContextBuilder`1, {EfCore}"),
        EventScraper = Contexts.Type($"{EfCore}.IDomainEventScraper, {EfCore}"),
        Scrape = Contexts.Method($"{EfCore}.IDomainEventScraper, {EfCore}", "ScrapeEvents"),
        ListScraper = Contexts.Type($"{EfCore}.OutgoingDomainEventsScraper, {EfCore}"),
        EventList = Contexts.Type($"{EfCore}.OutgoingDomainEvents, {EfCore}");

    public static readonly LibraryUse StorageActions = Rows.Guarantee(
        "Replaces the transaction that a storage action brings with it.",
        "A handler that returns a storage action is rejected.");

    public static readonly NamedMember[] TransactionFrames =
    [
        StorageActions.Type($"{Frames}.EnrollDbContextInTransaction, {EfCore}"),
        StorageActions.Type($"{Frames}.EnlistDbContextInOutbox, {EfCore}"),
        StorageActions.Type($"{Frames}.CommitEfCoreEnvelopeTransaction, {EfCore}"),
        StorageActions.Type($"{Frames}.CommitTransactionOpenedByTheOutbox, {EfCore}"),
        StorageActions.Type($"{Frames}.FlushOutboxAfterCommit, {EfCore}"),
        StorageActions.Type($"{Frames}.ScrapeDomainEvents, {EfCore}"),
    ];

    public static readonly LibraryUse CapHost = Rows.Guarantee(
        "Recognizes CAP in a host.", "The host does not start, because messages could leave after a rollback.");

    public static readonly NamedMember CapPublisher = CapHost.Type($"{Cap}.ICapPublisher, {Cap}");

    public static readonly LibraryUse CapConfirms = Rows.Guarantee(
        "Sends on CAP's connection, and waits for RabbitMQ's confirmation.",
        "CAP does not start with Ccr, because messages could be lost.");

    public static readonly NamedMember
        CapPool = CapConfirms.Type(CapChannels),
        CapConnection = CapConfirms.Method(CapChannels, "GetConnection", ""),
        CapExchange = CapConfirms.Property(CapChannels, "Exchange", "String");

    public static readonly LibraryUse CapStorage = Rows.Convenience(
        "Gives CAP's storage the connections of Ccr's database.", "CAP needs a connection string of its own.");

    public static readonly NamedMember
        StorageOptions = CapStorage.Type($"{Cap}.EFOptions, {Cap}.PostgreSql"),
        StorageString = CapStorage.Property(CapOptions, "ConnectionString", "String"),
        StorageSource = CapStorage.Property(CapOptions, "DataSource");

    public static readonly LibraryUse CapMySqlStorage = Rows.Convenience(
        "Gives CAP's storage the connections of Ccr's database.", "CAP needs a connection string of its own.");

    public static readonly NamedMember
        MySqlString = CapMySqlStorage.Property($"{Cap}.MySqlOptions, {Cap}.MySql", "ConnectionString", "String");
}
