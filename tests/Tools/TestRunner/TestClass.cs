namespace Ccr.TestRunner;

/// <summary>The tests of one class that are in one tier. They are selected, scheduled and measured together.</summary>
/// <param name="Group">The directory of the class, relative to tests/Suites.</param>
/// <param name="Name">The full name of the class. A repeated run adds <see cref="Conda"/> or @PLATFORM.</param>
/// <param name="Tier">The tier.</param>
internal sealed record TestClass(string Group, string Name, Tier Tier)
{
    /// <summary>Marks the repeated run of a class with MySQL and PostgreSQL 18: see CondaServers.cs.</summary>
    public const string Conda = "@conda";

    public IReadOnlyList<string> Methods { get; init; } = [];

    /// <summary>Null unless this is a repetition on another platform.</summary>
    public Platform? Platform { get; init; }

    /// <summary>The tiers whose tests the <see cref="Platform"/> repeats.</summary>
    public IReadOnlyList<Tier> RepeatedTiers { get; init; } = [];

    public string Suite => Group.Split('/')[0];

    public bool UsesConda => Name.EndsWith(Conda, StringComparison.Ordinal);

    public string TypeName => Name.Split('@')[0];

    /// <summary>The end of the name of a repeated run, such as "@conda". Otherwise empty.</summary>
    public string Suffix => Name[TypeName.Length..];

    /// <summary>Identifies the class in tests/costs.tsv.</summary>
    public string Key => $"{Name}\t{Tier.ToString().ToLowerInvariant()}";

    /// <summary>The filter for its tests, in the syntax of dotnet test.</summary>
    public string Filter => $"FullyQualifiedName~{TypeName}.&" + (UsesConda
        ? "(Category!=Long|Servers=All)&Servers!=MariaDB"
        : $"({string.Join('|', RepeatedTiers.DefaultIfEmpty(Tier).Select(FilterOf))})");

    public bool IsIn(string group) => $"{Group}/".StartsWith($"{group}/", StringComparison.Ordinal);

    /// <summary>The filter of the quick tier is also in tests/Suites/SuiteProgram.cs.</summary>
    private static string FilterOf(Tier tier) => tier switch
    {
        Tier.Quick => "Category!=Integration&Category!=Long",
        Tier.Integration => "Category=Integration&Category!=Long",
        _ => "Category=Long",
    };
}
