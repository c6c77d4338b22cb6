using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>Questions about types and operations that several rules ask.</summary>
internal static class Symbols
{
    public static bool IsIn(this ISymbol? symbol, string space) =>
        symbol?.ContainingNamespace?.ToDisplayString() is { } own
        && (own == space || own.StartsWith(space + ".", StringComparison.Ordinal));

    /// <summary>True for a method with one of these names in Ccr's libraries.</summary>
    public static bool IsOfCcr(this IMethodSymbol method, params string[] names) =>
        names.Contains(method.Name) && method.IsIn("Ccr")
        && method.ContainingAssembly.Name.StartsWith("Ccr.", StringComparison.Ordinal);

    public static bool Inherits(this ITypeSymbol? type, string name) =>
        type?.BaseType is { } parent && (parent.ToDisplayString() == name || parent.Inherits(name));

    /// <summary>The operation below conversions, awaits and ConfigureAwait.</summary>
    public static IOperation? Plain(this IOperation? operation) => operation switch
    {
        IConversionOperation conversion => conversion.Operand.Plain(),
        IAwaitOperation awaited => awaited.Operation.Plain(),
        IInvocationOperation { TargetMethod.Name: "ConfigureAwait", Instance: { } task } => task.Plain(),
        _ => operation,
    };

    /// <summary>The variable, field or own property that an operation names.</summary>
    public static ISymbol? Variable(this IOperation? operation) => operation switch
    {
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        IMemberReferenceOperation { Instance: null or IInstanceReferenceOperation } member
            and (IFieldReferenceOperation or IPropertyReferenceOperation) => member.Member,
        _ => null,
    };

    /// <summary>All operations below one, except those at and below an operation that is skipped.</summary>
    public static IEnumerable<IOperation> Below(this IOperation root, Func<IOperation, bool> isSkipped)
    {
        Stack<IOperation> left = new(root.ChildOperations);
        while (left.Count > 0)
        {
            IOperation next = left.Pop();
            if (!isSkipped(next))
            {
                yield return next;
                next.ChildOperations.ToList().ForEach(left.Push);
            }
        }
    }

    public static IOperation Root(this IOperation operation) => operation.Parent?.Root() ?? operation;

    public static bool IsFunction(IOperation operation) =>
        operation is IAnonymousFunctionOperation or ILocalFunctionOperation;
}
