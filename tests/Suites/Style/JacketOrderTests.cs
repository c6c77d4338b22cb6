using System.Text.RegularExpressions;

namespace Ccr.Style.Tests;

/// <summary>
/// The jacket's folders stand in one order, from what knows nothing up to what knows all, and no two of its files call
/// one another in a circle. The launcher is a separate program, whose files form no circle either.
/// </summary>
public sealed partial class JacketOrderTests
{
    private const string Jacket = "src/Artemis/jacket";

    /// <summary>A folder may call itself and those before it; the last one is the jacket's own.</summary>
    private static readonly string[] Order =
        ["base", "relocator", "before", "hooks", "traps", "save", "restore", "group", ""];

    private static readonly IReadOnlyList<Unit> Units = [.. Repository.Files
        .Where(file => file.IsIn(Jacket) && !file.IsIn(Jacket + "/launcher") && Path.GetExtension(file.Path) == ".c")
        .Select(Unit.Read)];

    private static readonly IReadOnlyList<Unit> Launcher = [.. Repository.Files
        .Where(file => file.IsIn(Jacket + "/launcher") && Path.GetExtension(file.Path) == ".c").Select(Unit.Read)];

    [Fact]
    public void No_folder_calls_one_that_stands_above_it() => Finding.None(UpwardCalls(Units));

    [Fact]
    public void No_files_call_one_another_in_a_circle() => Finding.None(Circles(Units));

    [Fact]
    public void No_files_of_the_launcher_call_one_another_in_a_circle()
    {
        Assert.Contains(Launcher, unit => Launcher.Any(other => other != unit && unit.Uses(other)));
        Finding.None(Circles(Launcher));
    }

    [Fact]
    public void A_call_that_leads_up_and_a_circle_would_be_found()
    {
        Unit low = Unit.Read(new SourceFile($"{Jacket}/base/low.c", "int low(void)\n{\n    return high();\n}\n"));
        Unit high = Unit.Read(new SourceFile($"{Jacket}/save/high.c", "int high(void)\n{\n    return low();\n}\n"));
        Assert.Equal(["base/low calls high of save/high, which stands above it"], UpwardCalls([low, high]));
        Assert.Equal(["base/low, save/high"], Circles([low, high]));
    }

    private static IEnumerable<string> UpwardCalls(IReadOnlyList<Unit> units) =>
        from unit in units
        from other in units
        where Array.IndexOf(Order, other.Folder) > Array.IndexOf(Order, unit.Folder)
        from function in other.Functions.Intersect(unit.Calls)
        select $"{unit.Name} calls {function} of {other.Name}, which stands above it";

    /// <summary>What is left when all are gone that call none of the others, or that none of them calls.</summary>
    private static IEnumerable<string> Circles(IReadOnlyList<Unit> units)
    {
        List<Unit> left = [.. units];
        while (left.RemoveAll(unit => !left.Exists(other => other != unit && unit.Uses(other))
            || !left.Exists(other => other != unit && other.Uses(unit))) > 0)
        {
            // Others stand alone now.
        }

        return left.Count == 0 ? [] : [string.Join(", ", left.Select(unit => unit.Name))];
    }

    /// <summary>One file: what it offers to others, and what it calls of them.</summary>
    private sealed partial record Unit(string Name, IReadOnlySet<string> Functions, IReadOnlySet<string> Calls)
    {
        internal string Folder => Path.GetDirectoryName(Name)!;

        internal bool Uses(Unit other) => Calls.Overlaps(other.Functions);

        internal static Unit Read(SourceFile file)
        {
            string text = Comment().Replace(file.Text, "");
            ILookup<bool, string> defined = Definition().Matches(text).ToLookup(
                match => match.Groups["kind"].Value.StartsWith("static", StringComparison.Ordinal),
                match => match.Groups["name"].Value);
            HashSet<string> calls = [.. Call().Matches(text).Select(match => match.Groups["name"].Value)];
            calls.ExceptWith(defined[true]);
            return new Unit(
                file.Path[(Jacket.Length + 1)..^2], defined[false].ToHashSet(), calls);
        }

        [GeneratedRegex(@"/\*.*?\*/", RegexOptions.Singleline)]
        private static partial Regex Comment();

        /// <summary>But hooks, which have names of the C library.</summary>
        [GeneratedRegex(@"^(?<kind>(?!HOOK)[a-z_][^\n;={]*?)\b(?<name>\w+)\([^;{}]*\)\n\{", RegexOptions.Multiline)]
        private static partial Regex Definition();

        [GeneratedRegex(@"(?<![\w.>])(?<name>\w+)\(")]
        private static partial Regex Call();
    }
}
