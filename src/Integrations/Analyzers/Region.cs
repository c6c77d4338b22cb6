using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

internal enum RegionKind
{
    /// <summary>The work of RunAsync or ReadAsync, or a consumer's handler.</summary>
    Work,

    /// <summary>The code after CcrAmbient.Enter.</summary>
    Entered,

    /// <summary>A service's request handler.</summary>
    Request,

    /// <summary>The code in a TransactionScope.</summary>
    Scope,
}

/// <summary>
/// Code that runs in a transaction. It includes the methods of the same object and file that the code calls. It
/// excludes an inner RunAsync, callbacks, and code that leaves the transaction on purpose.
/// </summary>
internal sealed class Region
{
    private readonly HashSet<IOperation> _excluded = [];

    public Region(RegionKind kind, IOperation start, IEnumerable<IOperation> code)
    {
        (Kind, Start) = (kind, start);
        Stack<IOperation> left = new(code.Reverse());
        while (left.Count > 0)
        {
            IOperation next = left.Pop();
            if (IsExcluded(next) || !Operations.Add(next))
            {
                continue;
            }

            if (Regions.LeavesTransaction(next))
            {
                _excluded.UnionWith(next.StatementsUntilDisposed());
            }

            next.ChildOperations.Concat(Follow(next)).Reverse().ToList().ForEach(left.Push);
        }
    }

    public RegionKind Kind { get; }

    /// <summary>The function, or the expression that begins the scope.</summary>
    public IOperation Start { get; }

    public HashSet<IOperation> Operations { get; } = [];

    /// <summary>True for a local of the region, and for a parameter of a function that the region calls.</summary>
    public bool Declares(ISymbol variable) => variable.DeclaringSyntaxReferences.Any(declared => Operations.Any(
        one => (one.Parent is { } parent && parent != Start && one is IBlockOperation
                && (Symbols.IsFunction(parent) || parent is IMethodBodyOperation) ? parent : one).Syntax is var syntax
            && syntax.SyntaxTree == declared.SyntaxTree && syntax.Span.Contains(declared.Span)));

    public IEnumerable<IOperation> UsesOf(ISymbol variable) => Operations.Where(one => one.Names(variable));

    private static IEnumerable<IOperation> Follow(IOperation operation)
    {
        IMethodSymbol? method = operation switch
        {
            IInvocationOperation { Instance: null or IInstanceReferenceOperation } call => call.TargetMethod,
            IMethodReferenceOperation { Instance: null or IInstanceReferenceOperation } named => named.Method,
            _ => null,
        };
        return Regions.BodiesInFile(method, operation).SelectMany(body => body.ChildOperations);
    }

    private bool IsExcluded(IOperation operation) => _excluded.Contains(operation) || operation switch
    {
        ILocalFunctionOperation or INameOfOperation or IEventAssignmentOperation => true,
        IArgumentOperation { Parent: IInvocationOperation call } =>
            call.TargetMethod.IsOfCcr("RunAsync", "ReadAsync", "RunInSavepointAsync", "AfterCommit"),

        // The program's own method may pass the function to RunAsync.
        IDelegateCreationOperation => Kind != RegionKind.Work
            && !(operation.Parent?.Parent is IInvocationOperation call && call.TargetMethod.IsIn("System")),
        _ => false,
    };
}
