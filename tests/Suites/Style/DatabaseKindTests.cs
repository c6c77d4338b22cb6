using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>A kind of database is one class and one row of a registry: nobody asks which kind he has.</summary>
public sealed partial class DatabaseKindTests
{
    [Fact]
    public void Dialects_are_asked_for_what_they_can_and_not_for_what_they_are() => Finding.None(
        from file in Repository.CSharp
        where file.IsIn("src")
        from line in Enumerable.Range(0, file.Lines.Length)
        where TypeTest().IsMatch(file.Lines[line])
        select $"{file.At(line)}: ask XaDialect for what you need to know (XaDialect.Traits.cs), not for its kind");

    [Fact]
    public void Programs_take_their_drivers_from_the_list_of_kinds() => Finding.None(
        from file in Repository.CSharp
        where file.IsIn("src")
        from line in Enumerable.Range(0, file.Lines.Length)
        where file.Lines[line].Contains("Drivers[\"", StringComparison.Ordinal)
        select $"{file.At(line)}: add the kind to DatabaseKinds, and call LoadDrivers");

    [GeneratedRegex(@"\b(is|as)( not)? \w+Dialect\b|\bDialect: \w+Dialect\b|^\s*\w+Dialect =>")]
    private static partial Regex TypeTest();
}
