using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Ccr.Style.Tests;

/// <summary>The compiled product finds members and types by name only through NameTable.</summary>
public sealed partial class NameLookupTests
{
    /// <summary>Each class that makes lookups itself, with their number.</summary>
    private static readonly Dictionary<string, int> Allowed = new()
    {
        ["NamedMember"] = 3, // the lookups of the table
        ["LibraryUse"] = 6, // it makes the table's members
        ["NameTable"] = 2, // it makes the table's rows
        ["SqliteWriteLock"] = 3, // the native functions in SqliteNames
        ["DriverSubclass"] = 5, // the methods of NpgsqlNames.Subclasses, and Ccr's overrides of them
        ["NpgsqlSession"] = 1, // its own generic class
        ["DriverLoader"] = 4, // a factory of the table, or one that an operator names
        ["ContextInterceptors"] = 1, // another instance of a service that EF Core has made
        ["BranchAwareConnection"] = 4, // the public members of a service that it derives from, and its own field
        ["RetryingStrategy"] = 1, // its own field in a generated class
        ["ProviderDataSource"] = 1, // the Invoke of the application's delegate
        ["DetachedSingletons"] = 1, // the constructors of a singleton, which the container needs too
        ["CheckpointNotice"] = 1, // a function of Ccr's own jacket
        ["Libc"] = 1, // a public function that only glibc has
        ["JitWarmup"] = 3, // Ccr's own methods

        // The properties of Ccr's own options.
        ["SettingShape"] = 4,
        ["ServiceSettings"] = 4,
        ["CcrSetup"] = 1,
        ["DatabasesOptionsValidator"] = 1,
    };

    [Fact]
    public void The_table_has_each_lookup()
    {
        List<(string Class, string Place)> found = [.. ProductFiles().SelectMany(LookupsIn)];

        Finding.None(
            from name in found.Select(one => one.Class).Union(Allowed.Keys)
            let places = found.Where(one => one.Class == name).Select(one => one.Place).ToArray()
            where places.Length != Allowed.GetValueOrDefault(name)
            select $"{name} has {places.Length} lookups ({string.Join(", ", places)}), and may have "
                + $"{Allowed.GetValueOrDefault(name)}: add the member to src/Common/PrivateApi/Table, and use that");
    }

    [Fact]
    public void Each_way_to_find_a_member_is_seen() => Assert.Equal(
        ["Public", "Listed", "Loaded", "Compared", "Tree", "Late", "Accessor"],
        LookupsIn(typeof(LookupExamples).Assembly.Location).Where(one => one.Class == nameof(LookupExamples))
            .Select(one => one.Place).Distinct());

    /// <summary>The analyzers run in the compiler, and not in a program.</summary>
    private static IEnumerable<string> ProductFiles() =>
        from project in Directory.GetFiles($"{ThisBuild.RepositoryRoot}src", "*.csproj", SearchOption.AllDirectories)
        let name = Path.GetFileNameWithoutExtension(project)
        let named = AssemblyName().Match(File.ReadAllText(project))
        where name != "Ccr.Analyzers"
        select ThisBuild.OutputOf(name, $"{(named.Success ? named.Groups[1].Value : name)}.dll");

    private static List<(string Class, string Place)> LookupsIn(string file)
    {
        using ModuleDefinition module = ModuleDefinition.ReadModule(file);
        return
        [
            .. from type in module.Types
               where !type.CustomAttributes.Any(one => one.AttributeType.Name == "GeneratedCodeAttribute")
               from method in MethodsOf(type)
               let count = method.CustomAttributes.Count(one => one.AttributeType.Name == "UnsafeAccessorAttribute")
                   + (method.Body?.Instructions.Count(step => IsLookup(step, type)) ?? 0)
               from place in Enumerable.Repeat(method.Name, count)
               select (type.Name, place),
        ];
    }

    private static IEnumerable<MethodDefinition> MethodsOf(TypeDefinition type) =>
        type.Methods.Concat(type.NestedTypes.SelectMany(MethodsOf));

    private static bool IsLookup(Instruction step, TypeDefinition caller) => step.Operand is MethodReference called
        && (Lookup().IsMatch(called.FullName) || (ReadsName().IsMatch(called.FullName) && IsCompared(step.Next))
            || (called.DeclaringType.Name == "LibraryUse" && called.ReturnType.Name == "NamedMember"
                && caller.Name != "LibraryUse" && !caller.Name.EndsWith("Names", StringComparison.Ordinal)));

    /// <summary>True if the next call compares the value with a literal.</summary>
    private static bool IsCompared(Instruction? step)
    {
        bool hasLiteral = false;
        for (; step is { Operand: not MethodReference }; step = step.Next)
        {
            hasLiteral |= step.OpCode == OpCodes.Ldstr;
        }

        return hasLiteral && step?.Operand is MethodReference
        {
            Name: "op_Equality" or "op_Inequality" or "Equals" or "StartsWith" or "EndsWith" or "Contains",
        };
    }

    [GeneratedRegex("""
        \ System\.(Type|Reflection\.\w+)::(InvokeMember|FindMembers|CreateInstance|GetType\(System\.String
            |(Get|GetRuntime|GetDeclared|get_Declared)(Field|Propert|Method(s|\()|Event|Constructor|Member|NestedType)
            |GetInterface\()
        |\ System\.Activator::CreateInstance(From)?\(
        |\ System\.(Delegate::CreateDelegate|Linq\.Expressions\.Expression::(Field|Property|Call)).*System\.String
        |\ System\.Enum::(Try)?Parse\(
        |\ System\.ComponentModel\.TypeDescriptor::Get(Properties|Events)
        |\ System\.Runtime\.InteropServices\.NativeLibrary::(Try)?GetExport
        |\ Microsoft\.CSharp\.RuntimeBinder\.Binder::
        |\ Ccr\.Client\.(NamedMember|LibraryUse)::\.ctor
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Lookup();

    [GeneratedRegex(@" System\.(Type|Reflection\.MemberInfo|Diagnostics\.DiagnosticMethodInfo)::get_(Full)?Name\(")]
    private static partial Regex ReadsName();

    [GeneratedRegex("<AssemblyName>(.*)</AssemblyName>")]
    private static partial Regex AssemblyName();
}

internal static class LookupExamples
{
    public static object? Public(object owner) => owner.GetType().GetEvent("Notice");

    public static object Listed(object owner) => owner.GetType().GetProperties();

    public static Type? Loaded() => Type.GetType("Some.Type, Some");

    public static bool Compared(object owner) => owner.GetType().Name is "First" or "Second";

    public static Expression Tree(Expression owner) => Expression.PropertyOrField(owner, "Routine");

    public static object Late(dynamic owner) => owner.Routine;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_message")]
    public static extern ref string Accessor(Exception owner);

    public static string OnlyPrinted(object owner) => $"{owner.GetType().Name} is unexpected.";
}
