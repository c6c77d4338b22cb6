using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Ccr.Snippets;

/// <summary>
/// The texts that C# files can print. A concatenation is one text, and each arm of a condition gives another one.
/// An interpolated name is replaced by its own text if that is a part of a command, and otherwise by a sample.
/// </summary>
internal sealed partial class SourceTexts
{
    /// <summary>Stands for every value. It is valid as a name, a path and a database engine.</summary>
    public const string Sample = "postgresql";

    private readonly SyntaxNode[] _files;
    private readonly ILookup<string, ExpressionSyntax> _valuesByName;

    public SourceTexts(IEnumerable<(string Path, string Code)> files)
    {
        _files = [.. files.Select(file => CSharpSyntaxTree.ParseText(file.Code, path: file.Path).GetRoot())];
        _valuesByName = _files.SelectMany(file => file.DescendantNodes()).Select(DeclarationOf)
            .Where(one => one.Value is not null).ToLookup(one => one.Name, one => one.Value!);
    }

    public IEnumerable<(string At, string Text)> All =>
        from file in _files
        from node in file.DescendantNodes(node => !IsText(node) && !IsProgramName(node))
        where IsText(node)
        from text in Expand((ExpressionSyntax)node, []).Distinct()
        select ($"{file.SyntaxTree.FilePath}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}", text);

    private static (string Name, ExpressionSyntax? Value) DeclarationOf(SyntaxNode node) => node switch
    {
        VariableDeclaratorSyntax variable => (variable.Identifier.Text, variable.Initializer?.Value),
        PropertyDeclarationSyntax property => (property.Identifier.Text, property.ExpressionBody?.Expression),
        MethodDeclarationSyntax method => (method.Identifier.Text, method.ExpressionBody?.Expression
            ?? method.Body?.Statements.OfType<ReturnStatementSyntax>().LastOrDefault()?.Expression),
        LocalFunctionStatementSyntax local => (local.Identifier.Text, local.ExpressionBody?.Expression),
        _ => ("", null),
    };

    private static bool IsText(SyntaxNode node) => node switch
    {
        BinaryExpressionSyntax sum => sum.IsKind(SyntaxKind.AddExpression) && (IsText(sum.Left) || IsText(sum.Right)),
        InvocationExpressionSyntax call => NameOf(call) == "Ccrctl",
        _ => node is InterpolatedStringExpressionSyntax || node.IsKind(SyntaxKind.StringLiteralExpression),
    };

    /// <summary>The name under which a command connects to a manager is no advice.</summary>
    private static bool IsProgramName(SyntaxNode node) =>
        node is AssignmentExpressionSyntax { Left: IdentifierNameSyntax { Identifier.Text: "Program" } };

    private static string NameOf(ExpressionSyntax expression) => expression switch
    {
        SimpleNameSyntax name => name.Identifier.Text,
        MemberAccessExpressionSyntax member => member.Name.Identifier.Text,
        InvocationExpressionSyntax call => NameOf(call.Expression),
        _ => "",
    };

    private static IEnumerable<string> Join(IEnumerable<string> heads, IEnumerable<string> tails) =>
        heads.SelectMany(_ => tails, string.Concat);

    private string[] Expand(ExpressionSyntax expression, ExpressionSyntax[] expanding) => expression switch
    {
        LiteralExpressionSyntax { Token.Value: string text } =>
            [expression.Ancestors().OfType<AttributeSyntax>().Any() ? LogProperty().Replace(text, Sample) : text],
        InterpolatedStringExpressionSyntax text =>
        [
            .. text.Contents.Aggregate((IEnumerable<string>)[""], (heads, part) => Join(
                heads, part is InterpolationSyntax hole ? Expand(hole.Expression, expanding)
                    : [((InterpolatedStringTextSyntax)part).TextToken.ValueText])),
        ],
        BinaryExpressionSyntax sum when sum.IsKind(SyntaxKind.AddExpression) =>
            [.. Join(Expand(sum.Left, expanding), Expand(sum.Right, expanding))],
        BinaryExpressionSyntax fallback when fallback.IsKind(SyntaxKind.CoalesceExpression) =>
            [.. Expand(fallback.Left, expanding).Except([Sample]), .. Expand(fallback.Right, expanding)],
        ConditionalExpressionSyntax choice =>
            [.. Expand(choice.WhenTrue, expanding), .. Expand(choice.WhenFalse, expanding)],
        SwitchExpressionSyntax choice => [.. choice.Arms.SelectMany(arm => Expand(arm.Expression, expanding))],
        ParenthesizedExpressionSyntax inner => Expand(inner.Expression, expanding),
        InvocationExpressionSyntax call when NameOf(call) == "Ccrctl" =>
            [.. Join(["ccrctl "], Expand(call.ArgumentList.Arguments[0].Expression, expanding))],
        _ when NameOf(expression) == "InvokedAs" => ["ccrctl"],
        _ => ExpandName(expression, expanding),
    };

    /// <summary>A name is looked up in its own file. One that begins with a capital is then looked up in all.</summary>
    private string[] ExpandName(ExpressionSyntax expression, ExpressionSyntax[] expanding)
    {
        string name = NameOf(expression);
        ExpressionSyntax[] values = [.. _valuesByName[name].Except(expanding)];
        ExpressionSyntax[] near = expression is MemberAccessExpressionSyntax ? []
            : [.. values.Where(value => value.SyntaxTree == expression.SyntaxTree)];
        ExpressionSyntax? found = near.LastOrDefault(value => value.SpanStart < expression.SpanStart)
            ?? near.FirstOrDefault() ?? (values is [var only] && char.IsUpper(name[0]) ? only : null);
        string[] texts = found is null ? [] : Expand(found, [.. expanding, found]);
        return texts.Any(CommandPart().IsMatch) ? texts : [Sample];
    }

    [GeneratedRegex(@"\{\w+\}")]
    private static partial Regex LogProperty();

    [GeneratedRegex(@"^(ccrctl | ?--)")]
    private static partial Regex CommandPart();
}
