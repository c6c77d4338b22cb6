using System.Reflection;
using System.Transactions;
using Ccr.Wolverine;
using JasperFx;
using JasperFx.CodeGeneration;
using JasperFx.CodeGeneration.Frames;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Wolverine;
using Wolverine.Configuration;
using Wolverine.Middleware;
using Wolverine.Persistence.Sagas;
using Wolverine.Runtime.Agents;
using Wolverine.Runtime.Handlers;

namespace Ccr.Messaging;

/// <summary>
/// Adds <see cref="HandlerTransaction"/> to the code that Wolverine generates for each handler, and warns of each
/// feature that cannot work in it.
/// </summary>
internal sealed class HandlerPolicy(string database, WolverineOptions options) : IHandlerPolicy
{
    public void Apply(IReadOnlyList<HandlerChain> chains, GenerationRules rules, IServiceContainer container)
    {
        _ = container.Services.GetRequiredService<CcrRuntime>().Database(database); // a wrong name fails the start
        ILogger logger = container.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Ccr.Wolverine");
        WolverinePrivateApi.Check(logger);
        PublisherConfirms.TurnOn(options.Transports); // here, all transports are added, and none is connected
        rules.ReferenceAssembly(typeof(HandlerPolicy).Assembly);
        HandlerGraph graph = container.Services.GetRequiredService<HandlerGraph>();
        foreach (HandlerChain chain in chains.Where(one => !IsOfWolverine(one.MessageType)))
        {
            HandlerPlan plan = new(chain, container, options);
            plan.TakeOverStorageActions();

            // Wolverine runs these callbacks after all policies, also those that were added after this one.
            graph.ConfigureHandlerForMessage(chain.MessageType, _ =>
            {
                if (plan.IsTransactional && plan.OwnTransactionReason is null)
                {
                    WarnOfLimits(plan, logger);
                }
            });

            if (chain is not SagaChain)
            {
                AddFrames(plan);
            }

            OwnTransactionFrame.AddTo(chain, () => plan.HasOwnTransaction ? plan.OwnTransactionReason : null);
        }
    }

    private static bool IsOfWolverine(Type message) =>
        message.IsAssignableTo(typeof(IAgentCommand)) || IsOfWolverine(message.Assembly);

    private static bool IsOfWolverine(Assembly assembly) =>
        assembly.GetName().Name is "Wolverine" or "Wolverine.RDBMS";

    /// <summary>OnException methods stay outside the transaction, so that it is rolled back before they run.</summary>
    private static void AddFrames(HandlerPlan plan)
    {
        HandlerChain chain = plan.Chain;
        Frame? catches = chain.Middleware.OfType<TryCatchFinallyFrame>().FirstOrDefault();
        chain.Middleware.Insert(0, new TransactionFrame(plan));
        if (catches is not null)
        {
            chain.Middleware.Remove(catches);
            chain.Middleware.Insert(0, catches);
        }

        if (plan.IsTransactional)
        {
            chain.Postprocessors.Add(new SaveFrame(plan));
            chain.PostCommitPostprocessors.Insert(0, new AfterCommitFrame(plan));
        }
    }

    private static void WarnOfLimits(HandlerPlan plan, ILogger logger)
    {
        if (plan.IsDeduplicated)
        {
            WolverineLog.FeatureIsLimited(
                logger, plan.Chain.HandlerName, "[Deduplicated]",
                "Wolverine stores its claim outside the Ccr transaction. Use Ccr's inbox with that ID instead.");
        }

        if (plan.HasOtherStore)
        {
            WolverineLog.FeatureIsLimited(
                logger, plan.Chain.HandlerName, "a store of a tenant, or an ancillary store",
                "That store is not part of the Ccr transaction.");
        }

        if (TransactionManager.MaximumTimeout is { Ticks: > 0 } limit && plan.TimeoutSeconds > limit.TotalSeconds)
        {
            WolverineLog.FeatureIsLimited(
                logger, plan.Chain.HandlerName, $"a timeout of {plan.TimeoutSeconds} s",
                $"Its transaction ends after TransactionManager.MaximumTimeout, which is {limit.TotalSeconds} s.");
        }
    }
}
