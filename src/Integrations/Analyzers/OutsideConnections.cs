using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>CCR101, CCR105 and CCR106: statements on a connection that is not in the region's transaction.</summary>
internal sealed class OutsideConnections(Region region, Region[] all)
{
    private static readonly Regex NoEnlist = new(
        @"(^|[;?&])\s*(Auto\s?)?Enlist\s*=\s*(false|no)\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);

    /// <summary>Where a connection comes from. Of several possible origins, the first in this order counts.</summary>
    private enum Origin
    {
        /// <summary>It is, or may be, a connection of Ccr.</summary>
        Ccr,

        /// <summary>A driver's connection that is opened in the region. It enlists in Transaction.Current.</summary>
        Enlisting,

        /// <summary>A driver's connection from outside the region, which may be open.</summary>
        Given,

        /// <summary>A driver's connection that the same method has opened before the region.</summary>
        OpenedEarlier,

        /// <summary>A driver's connection from Source, or with Enlist=false.</summary>
        NeverEnlisting,
    }

    /// <summary>One warning for each connection, at its first statement that counts.</summary>
    public IEnumerable<Diagnostic> Find() =>
        from call in region.Operations
        from target in Statements.TargetsOf(call)
        let rule = RuleFor(OriginOf(target, 0), call)
        where rule is not null
        orderby target.Syntax.SpanStart
        group Diagnostic.Create(rule, target.Syntax.GetLocation(), NameOf(target))
            by (object?)target.Variable() ?? target into found
        select found.First();

    private static string? NameOf(IOperation target) =>
        (target.Variable() ?? (target as IInvocationOperation)?.TargetMethod ?? (ISymbol?)target.Type)?.Name;

    private static bool IsSource(ITypeSymbol? type) => type.IsA("System.Data.Common.DbDataSource");

    private static bool LeadsToDatabase(ITypeSymbol? type) => Statements.IsConnection(type)
        || Statements.IsCommand(type) || IsSource(type) || type.IsA("System.Data.IDbTransaction");

    /// <summary>A variable of the type DbConnection may hold one from Ccr, so only a driver's class counts.</summary>
    private static bool IsOfDriver(ITypeSymbol? type) =>
        LeadsToDatabase(type) && type is INamedTypeSymbol && !type.IsIn("Ccr") && type.DeclaringSyntaxReferences.IsEmpty
        && type.ContainingNamespace.ToDisplayString() is not ("System.Data" or "System.Data.Common");

    private static bool IsCalled(IOperation use, params string[] names) =>
        use.Parent is IInvocationOperation call && names.Contains(call.TargetMethod.Name);

    private static bool Opens(IOperation use) => IsCalled(use, "Open", "OpenAsync");

    /// <summary>Looks at a connection string, and at the builders that it or a data source comes from.</summary>
    private static bool TurnsEnlistOff(IOperation value, int depth) => depth < Values.DepthMax
        && ((value.Type?.SpecialType == SpecialType.System_String && NoEnlist.IsMatch(value.Text()))
            || Statements.AssignedTo(value, "Enlist").Concat(Statements.AssignedTo(value, "AutoEnlist"))
                .Any(one => one.ConstantValue.Value is false)
            || Statements.SettingsOf(value, "ConnectionString")
                .Concat(value.Sources().Select(Symbols.Receiver).OfType<IOperation>())
                .Any(one => TurnsEnlistOff(one, depth + 1)));

    private DiagnosticDescriptor? RuleFor(Origin origin, IOperation call) =>
        origin == Origin.Ccr ? null : (region.Kind, origin, Statements.EffectOf(call)) switch
        {
            (RegionKind.Entered or RegionKind.Request, _, Effect.Writes) => Rules.DriverConnection,
            (_, Origin.NeverEnlisting, Effect.Writes) => Rules.NeverEnlists,
            (RegionKind.Work, Origin.Given or Origin.OpenedEarlier, not Effect.None) => Rules.OutsideConnection,
            (RegionKind.Scope, Origin.OpenedEarlier, Effect.Writes) => Rules.OutsideConnection,
            _ => null,
        };

    /// <summary>The origin of a connection, or of the connection of a command, transaction or data source.</summary>
    private Origin OriginOf(IOperation operation, int depth)
    {
        IOperation value = operation.Plain()!;
        ISymbol? member = value.Variable() ?? (value as IInvocationOperation)?.TargetMethod;
        if (depth > Values.DepthMax || (member.IsIn("Ccr") && member!.DeclaringSyntaxReferences.IsEmpty))
        {
            return member is { Name: "Source", ContainingType.Name: "XaDatabase" } ? Origin.NeverEnlisting : Origin.Ccr;
        }

        Origin? Among(IEnumerable<IOperation?> values) => values.OfType<IOperation>()
            .Where(one => !one.ConstantValue.HasValue && one.Plain() is not IThrowOperation)
            .Min(one => (Origin?)OriginOf(one, depth + 1));

        Origin? origin = Among(Statements.AssignedTo(value, "Connection"))
            ?? Among(value.ChildOperations.Select(one => (one as IArgumentOperation)?.Value ?? one)
                .Where(one => LeadsToDatabase(one.Type)).Take(1))
            ?? Among(value.Inputs());
        if (origin == Origin.Given && Symbols.Receiver(value).Plain() is { } owner && !LeadsToDatabase(owner.Type)
            && !IsFromOutside(owner))
        {
            return Origin.Ccr; // the region has made that object, and may have given it any connection
        }

        if (origin is null && IsOfDriver(value.Type))
        {
            origin = IsSource(value.Type) || value is IObjectCreationOperation ? Origin.Enlisting
                : IsFromOutside(value) ? Origin.Given : Origin.Ccr;
        }

        return origin is null or Origin.Ccr ? Origin.Ccr
            : AfterOpening(value, TurnsEnlistOff(value, 0) ? Origin.NeverEnlisting : origin.Value);
    }

    private bool IsFromOutside(IOperation value) => value switch
    {
        IInstanceReferenceOperation => true,
        IArrayElementReferenceOperation element => IsFromOutside(element.ArrayReference),
        IMemberReferenceOperation member => member.Instance.Plain() is not { } owner || IsFromOutside(owner),
        _ => value.Variable() is { } variable && !region.Declares(variable)
            && !value.Sources().SelectMany(one => one.Descendants()).OfType<IInvocationOperation>()
                .Any(one => one.TargetMethod.IsOfCcr("OpenNpgsql")),
    };

    /// <summary>Corrects the origin of a variable by where its connection is opened.</summary>
    private Origin AfterOpening(IOperation value, Origin origin)
    {
        if (value.Variable() is not { } variable || !Statements.IsConnection(value.Type))
        {
            return origin;
        }

        IOperation[] uses = [.. region.UsesOf(variable)];
        if (uses.Any(one => IsCalled(one, "EnlistTransaction")))
        {
            return Origin.Enlisting;
        }

        if (uses.FirstOrDefault(one => one.Parent is ISimpleAssignmentOperation && one.Assigned() != null) is { } set)
        {
            return value.Inputs().Contains(set.Assigned()) ? origin : Origin.Ccr;
        }

        if (origin != Origin.NeverEnlisting && AlwaysOpens(uses))
        {
            return Origin.Enlisting;
        }

        return origin != Origin.Enlisting || !ExistsEarlier(value, variable) ? origin
            : variable is not ILocalSymbol ? Origin.Given
            : IsLeftOpen(value) ? Origin.OpenedEarlier : Origin.Enlisting; // Dapper opens a closed connection
    }

    /// <summary>False for "open it if it is closed", which leaves an open connection outside.</summary>
    private static bool AlwaysOpens(IOperation[] uses) => uses.Any(Opens)
        && !uses.Any(one => one.Parent is IPropertyReferenceOperation { Property.Name: "State" or "FullState" })
        && uses.Where(Opens).Any(open => open.Ancestors().OfType<IConditionalOperation>()
            .All(choice => uses.Any(other => other != open && other.Ancestors().Contains(choice))));

    /// <summary>False for a property with a getter, and for a local of a factory or an outer transaction.</summary>
    private bool ExistsEarlier(IOperation value, ISymbol variable) => IsFromOutside(value) && variable switch
    {
        IPropertySymbol property => !Values.BodiesOf(property.GetMethod, value).Any(),
        ILocalSymbol => value.Root() == region.Start.Root() && !all.Any(
            outer => outer.Kind is RegionKind.Work or RegionKind.Scope && outer.Declares(variable)),
        _ => true,
    };

    private bool IsLeftOpen(IOperation local) =>
        local.References().LastOrDefault(one => one.Syntax.SpanStart < region.Start.Syntax.SpanStart
            && (Opens(one) || IsCalled(one, "Close", "CloseAsync"))) is { } last ? Opens(last)
        : local.Inputs().Any(one => one.Plain() is IInvocationOperation { TargetMethod.Name: not "CreateConnection" });
}
