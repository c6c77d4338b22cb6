using JasperFx;
using JasperFx.CodeGeneration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Wolverine.Attributes;
using Wolverine.Configuration;
using Wolverine.Persistence.Sagas;
using Wolverine.Runtime.Handlers;

namespace Ccr.Messaging;

/// <summary>
/// Warns of each endpoint, such as Wolverine.Http's, that AutoApplyTransactions would give a transaction. Ccr gives
/// transactions only to message handlers, so nothing saves the endpoint's DbContext.
/// </summary>
internal sealed class EndpointPolicy : IChainPolicy
{
    public void Apply(IReadOnlyList<IChain> chains, GenerationRules rules, IServiceContainer container)
    {
        ILogger logger = container.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr.Wolverine");
        foreach (IChain chain in chains.Where(
            one => one is not HandlerChain && !one.HasAttribute<NonTransactionalAttribute>()))
        {
            if (chain.IsTransactional || chain.HasAttribute<TransactionalAttribute>()
                || rules.PersistenceProviders().Any(provider => provider.CanApply(chain, container)))
            {
                string name = string.Join(
                    ", ", chain.HandlerCalls().Select(one => $"{one.HandlerType.Name}.{one.Method.Name}"));
                WolverineLog.HandlerHasOwnTransaction(logger, name, "being an endpoint, and no message handler");
            }
        }
    }
}
