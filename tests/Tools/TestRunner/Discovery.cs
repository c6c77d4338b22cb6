using Mono.Cecil;

namespace Ccr.TestRunner;

/// <summary>Finds the tests in a built suite, so that one which is missing from the table still runs.</summary>
internal static class Discovery
{
    /// <summary>Their classes run a second time, with MySQL and PostgreSQL 18.</summary>
    private static readonly string[] RepeatedGroups =
        ["Databases/Xa", "Databases/Recovery", "Databases/SystemTransactions", "Runtime"];

    public static List<TestClass> Of(string root, string suite, string assembly)
    {
        using ModuleDefinition module =
            ModuleDefinition.ReadModule(assembly, new ReaderParameters { ReadSymbols = true });
        return
        [
            .. module.GetTypes()
                .Where(type => (type.IsPublic || type.IsNestedPublic) && (type.IsSealed || !type.IsAbstract))
                .SelectMany(type => ClassesOf(root, suite, type))
                .OrderBy(one => one.Group, StringComparer.Ordinal).ThenBy(one => one.Key, StringComparer.Ordinal),
        ];
    }

    private static IEnumerable<TestClass> ClassesOf(string root, string suite, TypeDefinition type)
    {
        TypeDefinition[] types = [.. WithBases(type)];
        (string Name, string[] Traits)[] tests =
        [
            .. from method in types.SelectMany(one => one.Methods)
               where method.CustomAttributes.Any(one => one.AttributeType.Name is "FactAttribute" or "TheoryAttribute")
               select (method.Name, types.SelectMany(TraitsOf).Concat(TraitsOf(method)).ToArray()),
        ];
        if (tests.Length == 0)
        {
            yield break;
        }

        string[] files = [.. types.SelectMany(FilesOf).Distinct().Select(f => Path.GetRelativePath(root, f))];
        string directory = Path.GetRelativePath("tests/Suites", Path.GetDirectoryName(files[0])!);
        TestClass whole = new(directory.StartsWith('.') ? suite : directory, type.FullName.Replace('/', '+'), Tier.Long)
        {
            Files = files,
        };
        foreach (IGrouping<Tier, string> tier in tests.GroupBy(test => TierOf(test.Traits), test => test.Name))
        {
            yield return whole with { Tier = tier.Key, Methods = [.. tier] };
        }

        string[] repeated =
        [
            .. from test in tests
               where TierOf(test.Traits) != Tier.Long || test.Traits.Contains("Servers=All")
               where !test.Traits.Contains("Servers=MariaDB")
               select test.Name,
        ];
        if (repeated.Length > 0 && RepeatedGroups.Any(whole.IsIn))
        {
            yield return whole with { Name = whole.Name + TestClass.Conda, Methods = repeated };
        }
    }

    private static Tier TierOf(string[] traits) => traits.Contains("Category=Long") ? Tier.Long
        : traits.Contains("Category=Integration") ? Tier.Integration
        : Tier.Quick;

    private static IEnumerable<TypeDefinition> WithBases(TypeDefinition type) =>
        type.BaseType?.Scope == type.Scope ? WithBases(type.BaseType.Resolve()).Prepend(type) : [type];

    private static IEnumerable<string> TraitsOf(ICustomAttributeProvider member) =>
        from attribute in member.CustomAttributes
        where attribute.AttributeType.Name == "TraitAttribute"
        select string.Join('=', attribute.ConstructorArguments.Select(argument => argument.Value));

    /// <summary>The lines of an async method belong to a nested type.</summary>
    private static IEnumerable<string> FilesOf(TypeDefinition type) => type.Methods
        .SelectMany(method => method.DebugInformation.SequencePoints.Take(1)).Select(point => point.Document.Url)
        .Concat(type.NestedTypes.SelectMany(FilesOf)).Where(File.Exists); // generated sources are not on the disk
}
