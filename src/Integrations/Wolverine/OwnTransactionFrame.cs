using Ccr.Messaging;
using JasperFx.CodeGeneration;
using JasperFx.CodeGeneration.Frames;
using JasperFx.CodeGeneration.Model;
using Wolverine.Configuration;
using Wolverine.Middleware;

namespace Ccr.Wolverine;

/// <summary>
/// Generates the call of <see cref="HandlerTransaction.GuardOwn"/> for a handler or an endpoint that has Wolverine's
/// transaction. Its OnException and AfterCommit methods run outside that transaction, and so may write anywhere.
/// </summary>
internal sealed class OwnTransactionFrame : SyncFrame
{
    private const string Guard = "ccrOwnTransaction";

    private readonly IChain _chain;
    private readonly Func<string?> _reason;
    private readonly string _name;
    private Variable? _context;

    /// <summary>The name is read early, because a saga's chain forgets its methods when it generates code.</summary>
    private OwnTransactionFrame(IChain chain, Func<string?> reason) =>
        (_chain, _reason, _name) = (chain, reason, chain.HandlerName);

    /// <param name="chain">The chain of the handler or the endpoint.</param>
    /// <param name="reason">
    /// Why it has Wolverine's transaction, or null. An attribute adds that only when the code is generated.
    /// </param>
    public static void AddTo(IChain chain, Func<string?> reason)
    {
        int catches = chain.Middleware.FindIndex(frame => frame is TryCatchFinallyFrame);
        chain.Middleware.Insert(catches + 1, new OwnTransactionFrame(chain, reason));
        chain.PostCommitPostprocessors.Insert(0, new EndFrame(reason));
    }

    public override IEnumerable<Variable> FindVariables(IMethodVariables chain) =>
        _reason() is not null && _chain.SaveOfContext is { } save
            ? [_context = chain.FindVariable(save.HandlerType)]
            : [];

    public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
    {
        if (_reason() is { } reason)
        {
            // The writer would turn the backtick of a generic class's name into a quotation mark.
            writer.Write($"using var {Guard} = global::{typeof(HandlerTransaction).FullName}."
                + $"{nameof(HandlerTransaction.GuardOwn)}(\"{_name.Replace('`', '_')}\", \"{reason}\", "
                + $"{_context?.Usage ?? "null"});");
        }

        Next?.GenerateCode(method, writer);
    }

    private sealed class EndFrame(Func<string?> reason) : SyncFrame
    {
        public override void GenerateCode(GeneratedMethod method, ISourceWriter writer)
        {
            if (reason() is not null)
            {
                writer.Write($"{Guard}.Dispose();");
            }

            Next?.GenerateCode(method, writer);
        }
    }
}
