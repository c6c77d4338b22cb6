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

    public static bool Inherits(this ITypeSymbol? type, string name) => type?.BaseType.IsA(name) == true;

    /// <summary>True for the type with this full name, and for one that inherits or implements it.</summary>
    public static bool IsA(this ITypeSymbol? type, string name) => type is not null
        && (type.AllInterfaces.Append(type).Any(
                one => name.EndsWith(one.Name, StringComparison.Ordinal)
                    && $"{one.ContainingNamespace}.{one.Name}" == name)
            || type.BaseType.IsA(name));

    /// <summary>The operation below conversions, awaits and ConfigureAwait.</summary>
    public static IOperation? Plain(this IOperation? operation) => operation switch
    {
        IConversionOperation conversion => conversion.Operand.Plain(),
        IAwaitOperation awaited => awaited.Operation.Plain(),
        IInvocationOperation { TargetMethod.Name: "ConfigureAwait", Instance: { } task } => task.Plain(),
        IConditionalAccessInstanceOperation => operation.Ancestors().OfType<IConditionalAccessOperation>()
            .First(one => !one.Operation.DescendantsAndSelf().Contains(operation)).Operation.Plain(),
        _ => operation,
    };

    /// <summary>The variable, field or property that an operation names.</summary>
    public static ISymbol? Variable(this IOperation? operation) => operation switch
    {
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        IMemberReferenceOperation member and (IFieldReferenceOperation or IPropertyReferenceOperation) => member.Member,
        _ => null,
    };

    public static bool Names(this IOperation? operation, ISymbol variable) =>
        SymbolEqualityComparer.Default.Equals(operation.Variable()?.OriginalDefinition, variable.OriginalDefinition);

    public static IOperation? Receiver(IOperation operation) =>
        (operation as IInvocationOperation)?.Instance ?? (operation as IMemberReferenceOperation)?.Instance;

    public static IEnumerable<IOperation> Ancestors(this IOperation operation)
    {
        for (IOperation? at = operation.Parent; at is not null; at = at.Parent)
        {
            yield return at;
        }
    }

    /// <summary>The lambda, local function or method that an operation is in.</summary>
    public static IOperation Function(this IOperation operation) =>
        operation.Ancestors().FirstOrDefault(IsFunction) ?? operation.Root();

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

    /// <summary>The body of its using statement, or what follows its declaration until it is disposed of.</summary>
    public static IEnumerable<IOperation> StatementsUntilDisposed(this IOperation scope)
    {
        ISymbol? variable = null;
        for (IOperation at = scope; at.Parent is { } parent; at = parent)
        {
            variable ??= (at as IVariableDeclaratorOperation)?.Symbol;
            if (parent is IUsingOperation statement && statement.Resources == at)
            {
                return [statement.Body];
            }

            if (parent is IBlockOperation block)
            {
                return variable is null ? [] : block.Operations.SkipWhile(one => one != at).Skip(1)
                    .TakeWhile(one => !Disposes(one, variable));
            }
        }

        return [];
    }

    private static bool Disposes(IOperation statement, ISymbol scope) =>
        statement is IExpressionStatementOperation { Operation: IInvocationOperation call }
        && call.TargetMethod.Name == "Dispose" && call.Instance.Names(scope);
}
