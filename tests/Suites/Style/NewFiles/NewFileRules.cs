using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Ccr.Style.Tests.NewFiles;

/// <summary>The rules for a C# file that release 0.7.0 does not have.</summary>
internal static class NewFileRules
{
    /// <summary>
    /// Each type must be in the namespace of its project's name and its folder. A file with top-level statements may
    /// have no namespace.
    /// </summary>
    /// <param name="file">A C# file. One that is in no project's folder has no such rule.</param>
    /// <param name="projects">The paths of all project files.</param>
    public static IEnumerable<string> WrongNamespaces(SourceFile file, IEnumerable<string> projects)
    {
        string? project = projects.Where(one => file.IsIn(FolderOf(one))).MaxBy(one => FolderOf(one).Length);
        if (project is null)
        {
            return [];
        }

        string expected = Path.GetFileNameWithoutExtension(project)
            + FolderOf(file.Path)[FolderOf(project).Length..].Replace('/', '.');
        CompilationUnitSyntax root = SyntaxFactory.ParseCompilationUnit(file.Text);
        bool isProgram = root.Members.OfType<GlobalStatementSyntax>().Any();
        return
            from member in root.DescendantNodes(node => node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax)
            where member is BaseTypeDeclarationSyntax or DelegateDeclarationSyntax
            let actual = NamespaceOf(member)
            where actual != expected && !(isProgram && actual.Length == 0)
            select $"{file.At(LineOf(member))}: a new file in this folder has the namespace {expected}";
    }

    /// <summary>Finds a discarded choice, and an awaited choice between a task and doing nothing.</summary>
    public static IEnumerable<string> HiddenIfs(SourceFile file) =>
        from node in SyntaxFactory.ParseCompilationUnit(file.Text).DescendantNodes()
        where node switch
        {
            AssignmentExpressionSyntax { Left: IdentifierNameSyntax { Identifier.Text: "_" } } discard =>
                ArmsOf(Head(discard.Right)).Length > 0,
            AwaitExpressionSyntax awaited => ArmsOf(Head(awaited)).Any(MayDoNothing),
            _ => false,
        }
        select $"{file.At(LineOf(node))}: this expression hides an if; write the statement";

    /// <summary>The expression without its await, its parentheses, and calls on it such as ConfigureAwait.</summary>
    private static ExpressionSyntax Head(ExpressionSyntax expression) => expression switch
    {
        AwaitExpressionSyntax awaited => Head(awaited.Expression),
        ParenthesizedExpressionSyntax inner => Head(inner.Expression),
        InvocationExpressionSyntax
        {
            Expression: MemberAccessExpressionSyntax { Name.Identifier.Text: "ConfigureAwait" or "WaitAsync" } call,
        } => Head(call.Expression),
        _ => expression,
    };

    /// <summary>The operands of ?:, ??, and the two logical operators. Other expressions have none.</summary>
    private static ExpressionSyntax[] ArmsOf(ExpressionSyntax expression) => expression switch
    {
        ConditionalExpressionSyntax choice => [choice.WhenTrue, choice.WhenFalse],
        BinaryExpressionSyntax { OperatorToken.Text: "??" or "&&" or "||" } choice => [choice.Left, choice.Right],
        _ => [],
    };

    private static bool MayDoNothing(ExpressionSyntax task) =>
        Head(task) is MemberAccessExpressionSyntax { Name.Identifier.Text: "CompletedTask" }
        || task.IsKind(SyntaxKind.DefaultLiteralExpression)
        || ArmsOf(Head(task)).Any(MayDoNothing);

    private static string NamespaceOf(SyntaxNode type) => string.Join(
        '.', type.Ancestors().OfType<BaseNamespaceDeclarationSyntax>().Reverse().Select(one => one.Name.ToString()));

    private static string FolderOf(string path) => path[..Math.Max(path.LastIndexOf('/'), 0)];

    private static int LineOf(SyntaxNode node) => node.GetLocation().GetLineSpan().StartLinePosition.Line;
}
