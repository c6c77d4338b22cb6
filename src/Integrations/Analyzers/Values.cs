using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>Finds in the project's source what a variable is given, and what a method or property returns.</summary>
internal static class Values
{
    /// <summary>How many variables and calls a search follows. It also ends a recursion.</summary>
    public const int DepthMax = 6;

    /// <summary>The expressions that an operation gets its value from, in one step.</summary>
    public static IEnumerable<IOperation> Inputs(this IOperation value) => value switch
    {
        IConditionalOperation { WhenFalse: { } other } choice => [choice.WhenTrue, other],
        ICoalesceOperation choice => [choice.Value, choice.WhenNull],
        IAssignmentOperation assignment => [assignment.Target],
        IInvocationOperation call => ResultsOf(call.TargetMethod, value),
        _ when value.Variable() is { } variable => DeclarationsOf(variable, value, InitializerOf)
            .Concat(value.References().Select(Assigned).OfType<IOperation>())
            .Concat(ResultsOf((variable as IPropertySymbol)?.GetMethod, value)),
        _ => [],
    };

    /// <summary>The expressions that an operation gets its value from in the end.</summary>
    public static IEnumerable<IOperation> Sources(this IOperation value, int depth = 0)
    {
        IOperation plain = value.Plain()!;
        IOperation[] inputs = depth < DepthMax && !plain.ConstantValue.HasValue ? [.. plain.Inputs()] : [];
        return inputs.Length == 0 ? [plain] : inputs.SelectMany(one => one.Sources(depth + 1));
    }

    /// <summary>The constant parts of a string, with a question mark for each other part.</summary>
    public static string Text(this IOperation value, int depth = 0) => string.Join(";", value.Sources(depth).Select(
        one => one switch
        {
            { ConstantValue: { HasValue: true, Value: var constant } } => $"{constant}",
            IBinaryOperation or IInterpolatedStringOperation or IInterpolatedStringContentOperation =>
                string.Concat(one.ChildOperations.Select(part => part.Text(depth + (part.Variable() is null ? 0 : 3)))),
            _ => "?",
        }));

    /// <summary>All uses of the same variable in its method, or of the same member in its class.</summary>
    public static IEnumerable<IOperation> References(this IOperation use) => use.Variable() switch
    {
        null => [],
        (ILocalSymbol or IParameterSymbol) and var local => use.Root().Descendants().Where(one => one.Names(local)),
        var member => member.ContainingType.DeclaringSyntaxReferences
            .SelectMany(type => type.GetSyntax().DescendantNodes().OfType<IdentifierNameSyntax>())
            .Where(name => name.Identifier.ValueText == member.Name)
            .Select(name => OperationOf(
                name.Parent is MemberAccessExpressionSyntax access && access.Name == name ? access : name, use))
            .OfType<IOperation>().Where(one => one.Names(member)),
    };

    /// <summary>The value that this use of a variable stores in it, if it is the target of an assignment.</summary>
    public static IOperation? Assigned(this IOperation use) =>
        use.Parent is IAssignmentOperation assignment && assignment.Target == use ? assignment.Value : null;

    /// <summary>The code of a method. For an interface's method, the code of the project's implementations.</summary>
    public static IEnumerable<IOperation> BodiesOf(IMethodSymbol? method, IOperation near) =>
        method is null || method.DeclaringSyntaxReferences.IsEmpty ? []
        : method.ContainingType.TypeKind != TypeKind.Interface ? DeclarationsOf(method, near, node => node)
        : near.SemanticModel!.Compilation.GetSymbolsWithName((method.AssociatedSymbol ?? method).Name)
            .Select(one => one.ContainingType?.FindImplementationForInterfaceMember(method.ConstructedFrom))
            .OfType<ISymbol>().SelectMany(one => DeclarationsOf(one, near, node => node));

    private static IEnumerable<IOperation> ResultsOf(IMethodSymbol? method, IOperation near) => BodiesOf(method, near)
        .SelectMany(body => body.Below(Symbols.IsFunction)).OfType<IReturnOperation>()
        .Select(one => one.ReturnedValue).OfType<IOperation>();

    private static IEnumerable<IOperation> DeclarationsOf(
        ISymbol symbol, IOperation near, Func<SyntaxNode, SyntaxNode?> part) =>
        symbol.DeclaringSyntaxReferences.Select(one => OperationOf(part(one.GetSyntax()), near)).OfType<IOperation>()
            .Select(one => (one as ISymbolInitializerOperation)?.Value ?? one);

    private static EqualsValueClauseSyntax? InitializerOf(SyntaxNode node) =>
        (node as VariableDeclaratorSyntax)?.Initializer ?? (node as PropertyDeclarationSyntax)?.Initializer;

    private static IOperation? OperationOf(SyntaxNode? node, IOperation near) =>
        node is null || near.SemanticModel is not { } model ? null
        : node.SyntaxTree == model.SyntaxTree ? model.GetOperation(node)
        : !model.Compilation.ContainsSyntaxTree(node.SyntaxTree) ? null // an IDE also has other projects' source
        : model.Compilation.GetSemanticModel(node.SyntaxTree).GetOperation(node);
}
