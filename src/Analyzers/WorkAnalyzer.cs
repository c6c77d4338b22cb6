using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>
/// CCR101 and CCR103, in the work of RunAsync and ReadAsync, and in a consumer's handler. It reads a lambda, or a
/// method of the same file. It does not follow the calls in there.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class WorkAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics =>
        ImmutableArray.Create(Rules.OutsideConnection, Rules.NotAwaited);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(
            at => Analyze(at, WorkOf((IInvocationOperation)at.Operation)), OperationKind.Invocation);
        context.RegisterOperationAction(
            at => Analyze(at, IsHandler(at.ContainingSymbol) ? at.Operation : null), OperationKind.MethodBody);
    }

    private static void Analyze(OperationAnalysisContext context, IOperation? work)
    {
        if (work is null)
        {
            return;
        }

        // An inner RunAsync is analyzed by itself, and callbacks run outside the transaction.
        IOperation[] inside =
        [
            .. work.Below(one => one is IArgumentOperation { Parent: IInvocationOperation call }
                && call.TargetMethod.IsOfCcr("RunAsync", "ReadAsync", "AfterCommit")),
        ];
        foreach (IOperation task in inside.Select(one => DroppedTask(one, inside)).OfType<IOperation>())
        {
            context.ReportDiagnostic(Diagnostic.Create(Rules.NotAwaited, task.Syntax.GetLocation()));
        }

        bool suppresses = inside.Any(one => one is IFieldReferenceOperation { Field.Name: "Suppress" } option
            && option.Field.ContainingType.Name == "TransactionScopeOption");
        foreach (IGrouping<ISymbol?, IOperation> uses in inside.Where(one => !suppresses && one.Variable() is not null)
            .GroupBy(one => one.Variable(), SymbolEqualityComparer.Default))
        {
            IOperation first = uses.OrderBy(one => one.Syntax.SpanStart).First();
            if (IsOutsideConnection(uses.Key!, first.Type, work) && !uses.Any(Joins))
            {
                context.ReportDiagnostic(
                    Diagnostic.Create(Rules.OutsideConnection, first.Syntax.GetLocation(), uses.Key!.Name));
            }
        }
    }

    private static bool IsHandler(ISymbol method) => method.ContainingType.AllInterfaces
        .Where(one => one.Name == "IRabbitMqHandler" && one.IsIn("Ccr")).SelectMany(one => one.GetMembers())
        .Select(method.ContainingType.FindImplementationForInterfaceMember)
        .Contains(method, SymbolEqualityComparer.Default);

    private static IOperation? WorkOf(IInvocationOperation call)
    {
        IOperation? work = !call.TargetMethod.IsOfCcr("RunAsync", "ReadAsync") ? null
            : (call.Arguments.FirstOrDefault(one => one.Parameter?.Name == "work")?.Value as IDelegateCreationOperation)
                ?.Target;
        return work is not IMethodReferenceOperation named ? work
            : IsHandler(named.Method) ? null // analyzed by itself
            : named.Method.DeclaringSyntaxReferences.FirstOrDefault(one => one.SyntaxTree == call.Syntax.SyntaxTree)
                is { } declared ? call.SemanticModel?.GetOperation(declared.GetSyntax())
            : null;
    }

    private static IOperation? DroppedTask(IOperation operation, IOperation[] work) => operation switch
    {
        IExpressionStatementOperation { Operation: IInvocationOperation call } when IsTask(call.Type) => call,
        ISimpleAssignmentOperation { Target: IDiscardOperation, Value: IInvocationOperation call }
            when IsTask(call.Type) => call,
        IVariableDeclaratorOperation { Initializer.Value: IInvocationOperation call } local when IsTask(call.Type)
            && !work.Any(one => SymbolEqualityComparer.Default.Equals(one.Variable(), local.Symbol)) => call,
        IAnonymousFunctionOperation { Symbol: { IsAsync: true, ReturnsVoid: true } } => operation,
        _ => null,
    };

    private static bool IsTask(ITypeSymbol? type) => type.IsIn("System")
        && type!.Name is "Task" or "ValueTask" or "ConfiguredTaskAwaitable" or "ConfiguredValueTaskAwaitable";

    /// <summary>A variable of the type DbConnection may hold one from Ccr, so only a driver's class counts.</summary>
    private static bool IsOutsideConnection(ISymbol variable, ITypeSymbol? type, IOperation work)
    {
        if (variable.DeclaringSyntaxReferences.Any(
            one => one.SyntaxTree == work.Syntax.SyntaxTree && work.Syntax.Span.Contains(one.Span)))
        {
            return false;
        }

        IOperation? value = variable is not ILocalSymbol || !(IsOfDriver(type) || type.IsIn("System.Data")) ? null
            : work.Root().Descendants().OfType<IVariableDeclaratorOperation>()
                .FirstOrDefault(one => SymbolEqualityComparer.Default.Equals(one.Symbol, variable))
                ?.Initializer?.Value.Plain();
        ITypeSymbol? made = value?.Type is INamedTypeSymbol { Arity: 1 } task ? task.TypeArguments[0] : value?.Type;
        return (IsOfDriver(type) || IsOfDriver(made))
            && !(value is IInvocationOperation call && call.TargetMethod.IsOfCcr("OpenNpgsql"));
    }

    private static bool IsOfDriver(ITypeSymbol? type) =>
        type.Inherits("System.Data.Common.DbConnection") && !type.IsIn("Ccr");

    /// <summary>A connection that is opened in the work enlists, and Ccr sees that at run time.</summary>
    private static bool Joins(IOperation use) =>
        use.Parent is IInvocationOperation { TargetMethod.Name: "Open" or "OpenAsync" or "EnlistTransaction" }
        || (use.Parent is ISimpleAssignmentOperation assignment && assignment.Target == use);
}
