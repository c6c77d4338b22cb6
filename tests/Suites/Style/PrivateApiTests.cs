namespace Ccr.Style.Tests;

/// <summary>Each project uses the private members of other libraries only in directories named PrivateApi.</summary>
public sealed class PrivateApiTests
{
    /// <summary>It compiles Ccr's own methods.</summary>
    private const string Warmup = "src/Common/Utilities/JitWarmup.cs";

    private static readonly string[] Means = ["BindingFlags.NonPublic", "[UnsafeAccessor("];

    [Fact]
    public void Only_code_in_PrivateApi_uses_private_members() => Finding.None(
        from file in Repository.CSharp
        where file.IsIn("src") && file.Path != Warmup && !file.Path.Contains("/PrivateApi/", StringComparison.Ordinal)
        from line in Enumerable.Range(0, file.Lines.Length)
        where Means.Any(text => file.Lines[line].Contains(text, StringComparison.Ordinal))
        select $"{file.At(line)}: add the member to src/Common/PrivateApi/Table, and use that");
}
