using System.Reflection;
using JasperFx;
using JasperFx.CodeGeneration;
using JasperFx.CodeGeneration.Frames;
using JasperFx.CodeGeneration.Model;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Wolverine.Attributes;
using Wolverine.Configuration;
using Wolverine.Persistence;
using Wolverine.Persistence.Sagas;
using Wolverine.Runtime;
using Wolverine.Runtime.Agents;
using Wolverine.Runtime.Handlers;

namespace Ccr.Messaging;

/// <summary>Adds <see cref="HandlerTransaction"/> to the code that Wolverine generates for each handler.</summary>
internal sealed class HandlerPolicy(string database) : IHandlerPolicy
{
    public void Apply(IReadOnlyList<HandlerChain> chains, GenerationRules rules, IServiceContainer container)
    {
        _ = container.Services.GetRequiredService<CcrRuntime>().Database(database); // a wrong name fails the start
        rules.ReferenceAssembly(typeof(HandlerPolicy).Assembly);
        foreach (HandlerChain chain in chains.Where(one => one is not SagaChain && !IsOfWolverine(one.MessageType)))
        {
            bool isTransactional = !chain.HasAttribute<NonTransactionalAttribute>();
            chain.Middleware.Insert(0, new TransactionFrame(chain, isTransactional));
            if (isTransactional)
            {
                chain.Postprocessors.Add(new SaveFrame(chain, container));
            }
        }
    }

    private static bool IsOfWolverine(Type message) =>
        message.IsAssignableTo(typeof(IAgentCommand)) || IsOfWolverine(message.Assembly);

    private static bool IsOfWolverine(Assembly assembly) =>
        assembly.GetName().Name is "Wolverine" or "Wolverine.RDBMS";

    /// <summary>Known only when the code is generated: attributes and other policies are applied later.</summary>
    private static bool HasOwnTransaction(HandlerChain chain) =>
        chain.IsTransactional || chain.Postprocessors.OfType<FlushOutgoingMessages>().Any()
        || chain.Tags.ContainsKey("uses_efcore_transaction");

    /// <summary>The rest of the handler becomes a lambda, so a middleware's early return also commits.</summary>
    private sealed class TransactionFrame(HandlerChain handler, bool isTransactional) : AsyncFrame
    {
        private Variable _context = null!, _cancellation = null!;

        public override IEnumerable<Variable> FindVariables(IMethodVariables chain) =>
        [
            _context = chain.FindVariable(typeof(MessageContext)),
            _cancellation = chain.FindVariable(typeof(CancellationToken)),
        ];

        public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
        {
            if (HasOwnTransaction(handler))
            {
                Next?.GenerateCode(method, writer);
                return;
            }

            string begins = isTransactional ? "true" : "false", token = _cancellation.Usage;
            writer.Write($"BLOCK:await global::{typeof(HandlerTransaction).FullName}."
                + $"{nameof(HandlerTransaction.RunAsync)}({_context.Usage}, {begins}, async {token} =>");
            Next?.GenerateCode(method, writer);
            writer.FinishBlock($", {token}).ConfigureAwait(false);");
        }
    }

    /// <summary>Saves each DbContext of the handler, as Wolverine's own middleware does for a single one.</summary>
    private sealed class SaveFrame(HandlerChain handler, IServiceContainer container) : AsyncFrame
    {
        private Variable[] _contexts = [];
        private Variable _cancellation = null!;

        public override IEnumerable<Variable> FindVariables(IMethodVariables chain)
        {
            _contexts = HasOwnTransaction(handler) ? [] : [.. handler.ServiceDependencies(container, Type.EmptyTypes)
                .Where(type => type.IsAssignableTo(typeof(DbContext))).Distinct().Select(chain.FindVariable)];
            return [.. _contexts, _cancellation = chain.FindVariable(typeof(CancellationToken))];
        }

        public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
        {
            foreach (Variable context in _contexts)
            {
                writer.Write($"await {context.Usage}.SaveChangesAsync({_cancellation.Usage}).ConfigureAwait(false);");
            }

            Next?.GenerateCode(method, writer);
        }
    }
}
