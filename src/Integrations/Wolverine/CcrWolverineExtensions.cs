using Ccr.Messaging;
using Wolverine;

namespace Ccr;

/// <summary>Wolverine in Ccr's transactions.</summary>
public static class CcrWolverineExtensions
{
    /// <summary>
    /// Runs each handler in a Ccr transaction, which also has Wolverine's inbox and outbox rows. A message that is
    /// published in any Ccr transaction is sent after its commit, and never after a rollback. RabbitMQ's publisher
    /// confirms are turned on.
    /// </summary>
    /// <remarks>
    /// Use it in place of AutoApplyTransactions. Sagas, and handlers with Wolverine's own transactional middleware or
    /// with [NonTransactional], get no Ccr transaction. A warning at the start names the first two kinds.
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
        options.MetadataRules.Add(new PublishRule(database));
        return options;
    }
}
