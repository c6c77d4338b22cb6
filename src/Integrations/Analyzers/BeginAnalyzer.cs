using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>CCR104: EF Core writes between BeginAsync and its commit, in the same block.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class BeginAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics =>
        ImmutableArray.Create(Rules.NotAmbient);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Analyze, OperationKind.Invocation);
    }

    private static void Analyze(OperationAnalysisContext context)
    {
        IOperation begin = context.Operation;
        if (!((IInvocationOperation)begin).TargetMethod.IsOfCcr("BeginAsync"))
        {
            return;
        }

        IInvocationOperation[] calls =
        [
            .. ScopeOf(begin).Below(Symbols.IsFunction).OfType<IInvocationOperation>()
                .Where(one => one.Syntax.SpanStart >= begin.Syntax.Span.End).OrderBy(one => one.Syntax.SpanStart),
        ];
        IInvocationOperation? commit =
            calls.LastOrDefault(one => one.TargetMethod.IsOfCcr("CommitAsync", "TransCloseAsync"));
        bool opens = calls.Any(one => one.TargetMethod.IsOfCcr("OpenAsync"));
        foreach (IInvocationOperation write in calls.TakeWhile(one => one != commit && !Joins(one.TargetMethod))
            .Where(one => Statements.IsEfCoreWrite(one.TargetMethod) && !(opens && UsesLaterContext(one, begin))))
        {
            context.ReportDiagnostic(
                Diagnostic.Create(Rules.NotAmbient, write.Syntax.GetLocation(), write.TargetMethod.Name));
        }
    }

    private static IOperation ScopeOf(IOperation operation) =>
        operation is IBlockOperation or IUsingOperation or { Parent: null } ? operation : ScopeOf(operation.Parent);

    private static bool Joins(IMethodSymbol method) =>
        method.IsOfCcr("Enter", "EnterNothing") || method.Name == "SetDbConnection";

    /// <summary>A context that is created after BeginAsync may have the transaction's own connection.</summary>
    private static bool UsesLaterContext(IOperation write, IOperation begin) =>
        write.Descendants().OfType<ILocalReferenceOperation>().Any(
            one => one.Local.Locations[0].SourceSpan.Start > begin.Syntax.SpanStart
                && (one.Type?.Name == "DbContext" || one.Type.Inherits("Microsoft.EntityFrameworkCore.DbContext")));
}
