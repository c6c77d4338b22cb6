using System.Reflection;
using JasperFx;
using JasperFx.CodeGeneration;
using Wolverine.Attributes;
using Wolverine.Persistence;
using Wolverine.Runtime.Handlers;

namespace Ccr.Messaging;

/// <summary>
/// Finds an attribute that gives a handler Wolverine's transaction, as Marten's do. Wolverine applies attributes only
/// when the first message arrives, so they are tried here on a copy of the handler's chain.
/// </summary>
internal static class TransactionAttributes
{
    /// <summary>Returns the attribute as it is written in code, or null.</summary>
    public static string? Find(
        HandlerChain chain, HandlerGraph graph, GenerationRules rules, IServiceContainer services)
    {
        HandlerChain copy = new(chain.MessageType, graph);
        copy.Handlers.AddRange(chain.Handlers.Select(one => new HandlerCall(one.HandlerType, one.Method)));
        IEnumerable<ICustomAttributeProvider> targets = chain.Handlers.SelectMany(
            one => (ICustomAttributeProvider[])[.. one.Method.GetParameters(), one.HandlerType, one.Method]);
        foreach (ICustomAttributeProvider target in targets.Prepend(chain.MessageType))
        {
            foreach (object attribute in target.GetCustomAttributes(inherit: true))
            {
                try
                {
                    (attribute as ModifyHandlerChainAttribute)?.Modify(copy, rules);
                    (attribute as ModifyChainAttribute)?.Modify(copy, rules, services);
                    (attribute as WolverineParameterAttribute)?.Modify(copy, (ParameterInfo)target, services, rules);
                }
                catch (Exception e) when (e is not OutOfMemoryException)
                {
                    // The attribute may need what a policy has added to the real chain. Wolverine reports a real fault
                    // later.
                }

                if (copy.IsTransactional || copy.Postprocessors.OfType<FlushOutgoingMessages>().Any())
                {
                    return $"[{attribute.GetType().Name.Replace("Attribute", "", StringComparison.Ordinal)}]";
                }
            }
        }

        return null;
    }
}
