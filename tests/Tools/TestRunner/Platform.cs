namespace Ccr.TestRunner;

/// <summary>A platform on which existing tests run again, as CLASS@NAME. They need no rows in the table.</summary>
/// <param name="Name">The script eng/platforms/NAME.sh sets the platform up, and runs a command on it.</param>
/// <param name="Repeats">Selects the tests.</param>
internal sealed record Platform(string Name, Func<TestClass, bool> Repeats)
{
    /// <summary>The code for systems other than Linux and Windows, with the tests that a Mac runs.</summary>
    public static readonly Platform Portable = new("portable", tests => tests.Tier == Tier.Quick);

    /// <summary>Debian 13's glibc. Tests that bring their own kernel or glibc are left out.</summary>
    public static readonly Platform Debian13 = new(
        "debian13",
        tests => tests.IsIn("Artemis/Processes")
            && tests.TypeName.Split('.')[^1] is not ("KernelTests" or "NewGlibcTests"));

    /// <summary>The oldest PostgreSQL that Ccr supports, with the quick tests of the suites that use one.</summary>
    public static readonly Platform PostgreSql13 = new(
        "postgresql13",
        tests => tests is { Tier: Tier.Quick, Suite: "Brokers" or "Databases" or "EfCore" or "Http" or "Runtime" });

    /// <summary>The same tests on a PostgreSQL without a superuser and without the WAL functions.</summary>
    public static readonly Platform Hosted = new("hosted", PostgreSql13.Repeats);

    public static IReadOnlyList<Platform> All { get; } = [Portable, Debian13, PostgreSql13, Hosted];

    /// <summary>False on macOS, and if the whole run has the switch of <see cref="Portable"/>.</summary>
    public static bool IsLinux =>
        OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("CCR_TEST_PORTABLE") != "1";

    public string Script => $"eng/platforms/{Name}.sh";

    /// <summary>The repetitions of these classes. Each costs as much as the tests that it repeats.</summary>
    public IEnumerable<Cost> RowsFor(IEnumerable<Cost> classes) =>
        from row in classes
        where !row.Class.UsesConda && Repeats(row.Class)
        group row by row.Class.Name into parts
        select parts.MaxBy(row => row.Seconds)! with
        {
            Class = parts.First().Class with
            {
                Name = $"{parts.Key}@{Name}",
                Tier = Tier.Long,
                Platform = this,
                RepeatedTiers = [.. parts.Select(row => row.Class.Tier)],
                Methods = [.. parts.SelectMany(row => row.Class.Methods)],
            },
            Seconds = parts.Sum(row => row.Seconds),
        };
}
