using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>Finds where code enters and leaves a transaction.</summary>
internal static class Regions
{
    private static readonly string[] Serving = ["ServeAs", "UseCcrActions"];

    /// <summary>True if the project lets requests join their caller's transaction.</summary>
    public static bool IsService(Compilation project) => project.SyntaxTrees
        .SelectMany(tree => tree.GetRoot().DescendantNodes().OfType<IdentifierNameSyntax>())
        .Any(name => Serving.Contains(name.Identifier.ValueText)
            && project.GetSemanticModel(name.SyntaxTree).GetSymbolInfo(name).Symbol is IMethodSymbol method
            && method.IsOfCcr(Serving));

    /// <summary>The regions that an operation in this method begins.</summary>
    public static IEnumerable<Region> At(IOperation operation, ISymbol? owner, Lazy<bool> isService) => operation switch
    {
        IMethodBodyOperation when owner is IMethodSymbol own =>
            IsConsumer(own) ? [new(RegionKind.Work, operation, operation.ChildOperations)]
            : (IsAction(own) || IsGrpc(own)) && isService.Value
                ? [new(RegionKind.Request, operation, operation.ChildOperations)] : [],
        IArgumentOperation { Parameter: { ContainingSymbol: IMethodSymbol called } parameter } argument =>
            TakesWork(called, parameter.Name) ? Functions(RegionKind.Work, argument.Value)
            : TakesHandler(called, parameter.Name) && isService.Value
                ? Functions(RegionKind.Request, argument.Value) : [],
        _ when Creations(operation).Any(one => Calls(one, "Enter")) =>
            [new(RegionKind.Entered, operation, operation.StatementsUntilDisposed())],
        _ when Creations(operation).Any(one => IsScope(one) && !HasOption(one, "Suppress")) =>
            [new(RegionKind.Scope, operation, operation.StatementsUntilDisposed())],
        _ => [],
    };

    public static bool LeavesTransaction(IOperation operation) => Creations(operation).Any(
        one => Calls(one, "EnterNothing") || one.Type?.Name == "AsyncFlowControl"
            || HasOption(one, "Suppress") || HasOption(one, "RequiresNew"));

    /// <summary>An analyzer of one file can report only in that file.</summary>
    public static IEnumerable<IOperation> BodiesInFile(IMethodSymbol? method, IOperation near) =>
        method?.DeclaringSyntaxReferences.Any(one => one.SyntaxTree == near.Syntax.SyntaxTree) == true
            && !method.IsAbstract ? Values.BodiesOf(method, near) : [];

    private static IEnumerable<Region> Functions(RegionKind kind, IOperation value) => value.Sources()
        .OfType<IDelegateCreationOperation>().Where(one => one.Syntax.SyntaxTree == value.Syntax.SyntaxTree)
        .SelectMany(one => one.Target is IMethodReferenceOperation to ? BodiesInFile(to.Method, to) : [one.Target])
        .Select(function => new Region(kind, function, function.ChildOperations));

    /// <summary>A program often creates its scopes in a method of its own.</summary>
    private static IEnumerable<IOperation> Creations(IOperation operation) =>
        operation is IInvocationOperation or IObjectCreationOperation
        && operation.Type?.Name is "TransactionScope" or "IDisposable" or "AsyncFlowControl" ? operation.Sources() : [];

    private static bool Calls(IOperation operation, string name) =>
        operation is IInvocationOperation call && call.TargetMethod.IsOfCcr(name);

    private static bool IsScope(IOperation operation) =>
        operation is IObjectCreationOperation && operation.Type.IsA("System.Transactions.TransactionScope");

    private static bool HasOption(IOperation scope, string name) => scope.ChildOperations.OfType<IArgumentOperation>()
        .Where(one => one.Value.Type?.Name == "TransactionScopeOption").SelectMany(one => one.Value.Sources())
        .Any(one => one.Variable()?.Name == name);

    private static bool TakesWork(IMethodSymbol method, string parameter) =>
        (parameter == "work" && method.IsOfCcr("RunAsync", "ReadAsync", "RunInSavepointAsync"))
        || (parameter == "handle" && method.IsOfCcr(".ctor"));

    private static bool TakesHandler(IMethodSymbol method, string parameter) =>
        parameter is "handler" or "requestDelegate" && method.IsIn("Microsoft.AspNetCore.Builder")
        && method.Name.StartsWith("Map", StringComparison.Ordinal);

    private static bool IsConsumer(IMethodSymbol method) => method.ContainingType.AllInterfaces
        .Where(one => one.Name is "IRabbitMqHandler" or "INatsHandler" or "IMessageHandler" && one.IsIn("Ccr"))
        .SelectMany(one => one.GetMembers())
        .Select(method.ContainingType.FindImplementationForInterfaceMember)
        .Contains(method, SymbolEqualityComparer.Default);

    private static bool IsAction(IMethodSymbol method) =>
        method is { DeclaredAccessibility: Accessibility.Public, IsStatic: false, MethodKind: MethodKind.Ordinary }
        && (method.ContainingType.Inherits("Microsoft.AspNetCore.Mvc.ControllerBase")
            || Has(method.ContainingType, "Microsoft.AspNetCore.Mvc.ControllerAttribute"))
        && !Has(method, "Microsoft.AspNetCore.Mvc.NonActionAttribute");

    private static bool IsGrpc(IMethodSymbol method) =>
        method.IsOverride && method.Parameters.LastOrDefault()?.Type.IsA("Grpc.Core.ServerCallContext") == true;

    private static bool Has(ISymbol symbol, string attribute) =>
        symbol.GetAttributes().Any(one => one.AttributeClass.IsA(attribute));
}
