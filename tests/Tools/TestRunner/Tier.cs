namespace Ccr.TestRunner;

/// <summary>When a test runs. Its trait "Category" selects the tier.</summary>
internal enum Tier
{
    /// <summary>No category. ./ccr test and dotnet test run it.</summary>
    Quick,

    /// <summary>Every CI run has it.</summary>
    Integration,

    /// <summary>CI or one part runs it. See tests/parts.txt.</summary>
    Long,
}
