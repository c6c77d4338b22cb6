using Ccr.Client;
using JasperFx.CodeGeneration;
using JasperFx.CodeGeneration.Frames;
using JasperFx.CodeGeneration.Model;
using Microsoft.EntityFrameworkCore;
using Wolverine.Runtime;

namespace Ccr.Messaging;

/// <summary>
/// Generates a part of a handler's method, with access to its MessageContext and its CancellationToken.
/// </summary>
internal abstract class HandlerFrame : AsyncFrame
{
    protected static readonly string Transaction = $"global::{typeof(HandlerTransaction).FullName}";

    private Variable _context = null!, _cancellation = null!;

    protected string Context => _context.Usage;

    protected string Token => _cancellation.Usage;

    public override IEnumerable<Variable> FindVariables(IMethodVariables chain) =>
    [
        _context = chain.FindVariable(typeof(MessageContext)),
        _cancellation = chain.FindVariable(typeof(CancellationToken)),
    ];
}

/// <summary>The rest of the handler becomes a lambda, so a middleware's early return also commits.</summary>
internal sealed class TransactionFrame(HandlerPlan plan) : HandlerFrame
{
    private Variable? _events;

    public override IEnumerable<Variable> FindVariables(IMethodVariables chain) => plan.EventList is { } list
        ? [.. base.FindVariables(chain), _events = chain.FindVariable(list)]
        : base.FindVariables(chain);

    public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
    {
        if (plan.HasOwnTransaction)
        {
            Next?.GenerateCode(method, writer);
            return;
        }

        string settings = plan.IsTransactional
            ? $"{plan.TimeoutSeconds}, global::System.Data.IsolationLevel.{plan.Isolation}"
            : "false";
        writer.Write(_events is null ? "" : $"var ccrEvents = {_events.Usage}.Count;");
        writer.Write($"BLOCK:await {Transaction}.{nameof(HandlerTransaction.RunAsync)}({Context}, {settings}, "
            + $"async {Token} =>");
        if (_events is { Usage: var events })
        {
            writer.Write($"{events}.RemoveRange(ccrEvents, {events}.Count - ccrEvents);"); // from a failed attempt
        }

        Next?.GenerateCode(method, writer);
        writer.FinishBlock($", {Token}).ConfigureAwait(false);");
    }
}

/// <summary>Saves each DbContext and publishes its domain events, as Wolverine's middleware does for one.</summary>
internal sealed class SaveFrame(HandlerPlan plan) : HandlerFrame
{
    private Variable[] _contexts = [];
    private Variable? _scrapers;

    public override IEnumerable<Variable> FindVariables(IMethodVariables chain)
    {
        _contexts = plan.HasOwnTransaction ? [] : [.. plan.Contexts.Select(chain.FindVariable)];
        _scrapers = _contexts.Length > 0 && plan.Scrapers is { } type ? chain.FindVariable(type) : null;
        return [.. base.FindVariables(chain), .. _contexts, .. _scrapers is null ? [] : (Variable[])[_scrapers]];
    }

    public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
    {
        if (_contexts.Length > 0)
        {
            const string Linq = "global::System.Linq.Enumerable";
            writer.Write($"var ccrContexts = {Linq}.ToList({Linq}.Distinct({Linq}.OfType<global::{typeof(DbContext)}>("
                + $"new object[] {{ {string.Join(", ", _contexts.Select(one => one.Usage))} }})));");
            writer.Write("BLOCK:foreach (var ccrContext in ccrContexts)");
            writer.Write($"await ccrContext.SaveChangesAsync({Token}).ConfigureAwait(false);");
            if (_scrapers is not null)
            {
                // The list scraper publishes a scoped list, whatever context it gets. So it runs only for the first
                // context.
                writer.Write($"BLOCK:foreach (var ccrScraper in {_scrapers.Usage})");
                writer.Write("BLOCK:if (ccrContext == ccrContexts[0] "
                    + $"|| ccrScraper is not global::{MessagingNames.ListScraper.TypeName})");
                writer.Write(
                    $"await ccrScraper.{MessagingNames.Scrape.Name}(ccrContext, {Context}).ConfigureAwait(false);");
                writer.FinishBlock();
                writer.FinishBlock();
            }

            writer.FinishBlock();
        }

        // Skip the call by which [Idempotent] would add the inbox row on another connection. The transaction already
        // has that row.
        Frame? next = Next;
        while (!plan.HasOwnTransaction
            && next is MethodCall call && call.Method.Name == MessagingNames.PersistHandled.Name)
        {
            next = next.Next;
        }

        next?.GenerateCode(method, writer);
    }
}

/// <summary>The AfterCommit methods that follow become a callback of the transaction.</summary>
internal sealed class AfterCommitFrame(HandlerPlan plan) : HandlerFrame
{
    public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
    {
        if (plan.HasOwnTransaction || plan.Chain.PostCommitPostprocessors[^1] == this)
        {
            Next?.GenerateCode(method, writer);
            return;
        }

        writer.Write($"BLOCK:{Transaction}.{nameof(HandlerTransaction.AfterCommit)}({Context}, async () =>");
        Next?.GenerateCode(method, writer);
        writer.FinishBlock(");");
    }
}
