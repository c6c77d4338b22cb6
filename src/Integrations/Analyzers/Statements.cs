using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Ccr.Analyzers;

/// <summary>What the source shows about a call's effect on a database.</summary>
internal enum Effect
{
    None,
    Unknown,
    Writes,
}

/// <summary>Tells calls that write from those that only read, by their SQL or else by their name.</summary>
internal static class Statements
{
    private const RegexOptions Sql = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.Singleline;

    private static readonly Regex Quoted = new(@"'[^']*'|""[^""]*""|`[^`]*`|--[^\n]*|/\*.*?\*/|@\w+", Sql);
    private static readonly Regex Writing = new(
        @"\b(INSERT|UPDATE|DELETE|INTO)\b|(^|;)\s*(TRUNCATE|CALL|DO|CREATE|ALTER|DROP)\b", Sql);
    private static readonly Regex Reading = new(@"^[\s(;]*(SELECT|WITH|SHOW|EXPLAIN|VALUES|TABLE|SET|LISTEN)\b", Sql);
    private static readonly Regex OnlyFunction = new(@"^\s*SELECT\s+(?!now|version)[\w.]+\((?!.*\bFROM\b)", Sql);
    private static readonly Regex WritingName = new(
        "^(Execute(NonQuery)?(Async)?$|Insert|Update|Delete|Bulk|Begin(Binary|Text)Import)");
    private static readonly Regex EfCoreName = new("^(SaveChanges|Execute(Update|Delete|Sql))");

    public static bool IsEfCoreWrite(IMethodSymbol method) => EfCoreName.IsMatch(method.Name)
        && (method.IsIn("Microsoft.EntityFrameworkCore")
            || method.ContainingType.Inherits("Microsoft.EntityFrameworkCore.DbContext"));

    public static bool IsConnection(ITypeSymbol? type) => type.IsA("System.Data.IDbConnection");

    public static bool IsCommand(ITypeSymbol? type) =>
        type.IsA("System.Data.IDbCommand") || type.IsA("System.Data.Common.DbBatch");

    /// <summary>The connections and commands that a call executes on, or passes on.</summary>
    public static IEnumerable<IOperation> TargetsOf(IOperation call) => (call switch
    {
        _ when IsCommand(call.Type) => [], // a new command counts where it is executed
        IInvocationOperation { Instance: { } own, TargetMethod.Name: var name } when IsTarget(own.Type) =>
            name.StartsWith("Execute", StringComparison.Ordinal) || WritingName.IsMatch(name) ? [own] : [],
        _ => Arguments(call).Where(one => IsTarget(one.Parameter?.OriginalDefinition.Type)).Select(one => one.Value),
    }).Select(one => one.Plain()!);

    /// <summary>The effect of a call that has a target.</summary>
    public static Effect EffectOf(IOperation call) => EffectOf(call, []);

    /// <summary>True if the code, or a method of the project that it calls, evidently writes.</summary>
    public static bool Writes(IOperation code) => EffectIn(code, []) == Effect.Writes;

    /// <summary>What an object gets as arguments at its creation, and in assignments to one property.</summary>
    public static IEnumerable<IOperation> SettingsOf(IOperation target, string property) => target.Sources()
        .SelectMany(made => Arguments(made).Select(one => one.Value)).Concat(AssignedTo(target, property));

    public static IEnumerable<IOperation> AssignedTo(IOperation target, string property) => target.Sources()
        .OfType<IObjectCreationOperation>().SelectMany(made => made.Initializer.Descendants())
        .Concat(target.References().Select(use => use.Parent)).OfType<IPropertyReferenceOperation>()
        .Where(one => one.Property.Name == property).Select(Values.Assigned).OfType<IOperation>();

    private static bool IsTarget(ITypeSymbol? type) => IsConnection(type) || IsCommand(type);

    private static IEnumerable<IArgumentOperation> Arguments(IOperation call) =>
        call.ChildOperations.OfType<IArgumentOperation>().Where(one => one.ArgumentKind != ArgumentKind.DefaultValue);

    private static Effect EffectIn(IOperation code, HashSet<SyntaxNode> seen) => code.DescendantsAndSelf()
        .Select(one => one switch
        {
            IInvocationOperation { TargetMethod: var method }
                when IsEfCoreWrite(method) || method.IsOfCcr("RunAsync", "SendAsync", "TryAddAsync") => Effect.Writes,
            _ when TargetsOf(one).Any() => EffectOf(one, seen),
            _ => EffectOfCalled(one, seen) ?? Effect.None,
        }).Max();

    private static Effect? EffectOfCalled(IOperation call, HashSet<SyntaxNode> seen) => Values
        .BodiesOf((call as IInvocationOperation)?.TargetMethod ?? (call as IMethodReferenceOperation)?.Method, call)
        .Max(body => (Effect?)(seen.Add(body.Syntax) ? EffectIn(body, seen) : Effect.None));

    private static Effect EffectOf(IOperation call, HashSet<SyntaxNode> seen)
    {
        Effect? bySql = Arguments(call).Select(one => one.Value).Concat(TargetsOf(call))
            .SelectMany(one => IsCommand(one.Type) || one.Type?.Name == "CommandDefinition"
                ? SettingsOf(one, "CommandText") : [one])
            .Where(one => one.Type?.SpecialType == SpecialType.System_String).Max(one => EffectOfSql(one.Text()));
        return bySql ?? EffectOfCalled(call, seen)
            ?? (call is IInvocationOperation { TargetMethod.Name: var name } && WritingName.IsMatch(name)
                ? Effect.Writes : Effect.Unknown);
    }

    private static Effect? EffectOfSql(string text)
    {
        string sql = Quoted.Replace(text, " ");
        return Writing.IsMatch(sql) ? Effect.Writes
            : Reading.IsMatch(sql) && !OnlyFunction.IsMatch(sql) ? Effect.None : null;
    }
}
