using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>CCR102: a TransactionScope that is bound to its thread, around an await.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class ScopeAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics =>
        ImmutableArray.Create(Rules.NoAsyncFlow);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(Analyze, OperationKind.ObjectCreation);
    }

    private static void Analyze(OperationAnalysisContext context)
    {
        IObjectCreationOperation scope = (IObjectCreationOperation)context.Operation;
        if (scope.Type is { Name: "TransactionScope" } type && type.IsIn("System.Transactions")
            && !scope.Arguments.Any(MayFlow) && scope.StatementsUntilDisposed().Any(Awaits))
        {
            context.ReportDiagnostic(Diagnostic.Create(Rules.NoAsyncFlow, scope.Syntax.GetLocation()));
        }
    }

    private static bool MayFlow(IArgumentOperation argument) =>
        argument.Parameter?.Type.Name == "TransactionScopeAsyncFlowOption"
        && argument.Value is not IFieldReferenceOperation { Field.Name: "Suppress" };

    private static bool Awaits(IOperation statement) =>
        !Symbols.IsFunction(statement) && statement.Below(Symbols.IsFunction).Append(statement).Any(
            one => one is IAwaitOperation or IForEachLoopOperation { IsAsynchronous: true }
                or IUsingOperation { IsAsynchronous: true } or IUsingDeclarationOperation { IsAsynchronous: true });
}
