using Ccr.Client;
using JasperFx.CodeGeneration.Frames;
using Microsoft.EntityFrameworkCore;
using Wolverine.Configuration;

namespace Ccr.Wolverine;

/// <summary>What Wolverine has put into the chain of a handler or an endpoint.</summary>
internal static class ChainFacts
{
    extension(IChain chain)
    {
        public string HandlerName =>
            string.Join(", ", chain.HandlerCalls().Select(one => $"{one.HandlerType.Name}.{one.Method.Name}"));

        public bool HasEfCoreTransaction => chain.Tags.ContainsKey("uses_efcore_transaction");

        /// <summary>The call by which Wolverine saves the context of its own transaction, or null.</summary>
        public MethodCall? SaveOfContext => chain.Postprocessors.OfType<MethodCall>().FirstOrDefault(call =>
            call.HandlerType.IsAssignableTo(typeof(DbContext)) && call.Method.Name == MessagingNames.SaveChanges.Name);
    }
}
