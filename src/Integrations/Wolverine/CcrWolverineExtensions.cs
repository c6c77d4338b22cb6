using Ccr.Messaging;
using Ccr.Wolverine;
using Wolverine;

namespace Ccr;

/// <summary>Wolverine in Ccr's transactions.</summary>
public static class CcrWolverineExtensions
{
    /// <summary>
    /// Runs each handler in a Ccr transaction, which also has Wolverine's inbox and outbox rows. A message that is
    /// published in any Ccr transaction is sent after its commit, and never after a rollback. Local queues and
    /// sending endpoints are durable unless they have BufferedInMemory. A message leaves the outbox when RabbitMQ has
    /// confirmed it.
    /// </summary>
    /// <remarks>
    /// Use it in place of AutoApplyTransactions. A saga, or a handler with Wolverine's own transactional middleware,
    /// keeps Wolverine's transaction, and may only read outside it. A handler with [NonTransactional] gets none.
    /// </remarks>
    /// <param name="options">Wolverine's options.</param>
    /// <param name="database">Ccr's name for the database that has Wolverine's message store.</param>
    public static WolverineOptions UseCcrTransactions(this WolverineOptions options, string database)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(database);
        MessageLibraries.NoteWolverine(options);
        options.Policies.Add(new HandlerPolicy(database, options));
        options.Policies.Add(new EndpointPolicy());
        options.Policies.Add(new DurableEndpoints());
        options.MetadataRules.Add(new PublishRule(database));
        return options;
    }
}
