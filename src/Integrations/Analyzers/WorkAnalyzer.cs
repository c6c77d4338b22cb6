using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>Checks the connections and the tasks in each <see cref="Region"/> of a file.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
internal sealed class WorkAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics =>
        ImmutableArray.Create(Rules.OutsideConnection, Rules.NotAwaited, Rules.DriverConnection, Rules.NeverEnlists);

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationStartAction(start =>
        {
            Compilation project = start.Compilation;
            Lazy<bool> isService = new(() => Regions.IsService(project));
            start.RegisterSemanticModelAction(file => Analyze(file, isService));
        });
    }

    private static void Analyze(SemanticModelAnalysisContext file, Lazy<bool> isService)
    {
        (SemanticModel model, CancellationToken cancel) = (file.SemanticModel, file.CancellationToken);
        Region[] regions =
        [
            .. from node in model.SyntaxTree.GetRoot(cancel).DescendantNodesAndSelf(one => !IsCode(one))
               where node is CompilationUnitSyntax || (IsCode(node) && node is not GlobalStatementSyntax)
               let method = model.GetDeclaredSymbol(node, cancel)
               from operation in model.GetOperation(node, cancel).DescendantsAndSelf()
               from region in Regions.At(operation, method, isService)
               select region,
        ];

        // Several regions can call the same method.
        foreach (IGrouping<Location, Diagnostic> found in regions.Where(one => !JoinsAnother(one, regions))
            .SelectMany(one => new OutsideConnections(one, regions).Find().Concat(new DroppedTasks(one).Find()))
            .GroupBy(one => one.Location))
        {
            file.ReportDiagnostic(found.First());
        }
    }

    private static bool IsCode(SyntaxNode node) => node is BaseMethodDeclarationSyntax or AccessorDeclarationSyntax
        or ArrowExpressionClauseSyntax or EqualsValueClauseSyntax or GlobalStatementSyntax;

    /// <summary>An inner scope is checked as a part of the transaction that it joins.</summary>
    private static bool JoinsAnother(Region inner, Region[] all) =>
        inner.Kind == RegionKind.Scope && !Regions.LeavesTransaction(inner.Start)
        && all.Any(outer => outer.Kind is RegionKind.Work or RegionKind.Scope
            && outer.Operations.Contains(inner.Start) && !inner.Operations.Contains(outer.Start));
}
