using Ccr.Wolverine;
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
/// Guards each endpoint, such as Wolverine.Http's, that has Wolverine's transaction. Warns of one that would have it
/// only with AutoApplyTransactions: Ccr gives transactions only to message handlers, so nothing saves its DbContext.
/// </summary>
internal sealed class EndpointPolicy : IChainPolicy
{
    public void Apply(IReadOnlyList<IChain> chains, GenerationRules rules, IServiceContainer container)
    {
        ILogger logger = container.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr.Wolverine");
        foreach (IChain chain in chains.Where(one => one is not HandlerChain))
        {
            bool hasOwn = HasOwnTransaction(chain) || chain.HasAttribute<TransactionalAttribute>();
            if (!hasOwn && (chain.HasAttribute<NonTransactionalAttribute>()
                || !rules.PersistenceProviders().Any(provider => provider.CanApply(chain, container))))
            {
                continue;
            }

            string reason = chain.HasAttribute<TransactionalAttribute>()
                ? "[Transactional]"
                : "AutoApplyTransactions or other transactional middleware";
            OwnTransactionFrame.AddTo(chain, () => HasOwnTransaction(chain) ? reason : null);
            if (!hasOwn)
            {
                WolverineLog.FeatureIsLimited(
                    logger, chain.HandlerName, "a context or a session in an endpoint",
                    "Nothing saves it. Call a message handler, or mark it [Transactional] or [NonTransactional].");
            }
        }
    }

    private static bool HasOwnTransaction(IChain chain) => chain.IsTransactional || chain.HasEfCoreTransaction;
}
