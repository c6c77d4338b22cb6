namespace Ccr.TestRunner;

/// <summary>A row of tests/costs.tsv.</summary>
/// <param name="Class">The class and its tier.</param>
/// <param name="Cores">The cores that it reserves. A class that reserves <see cref="AllCores"/> runs alone.</param>
/// <param name="Seconds">Its duration.</param>
internal sealed record Cost(TestClass Class, double Cores, double Seconds)
{
    /// <summary>For a class that other work would disturb. Recording keeps this value.</summary>
    public const double AllCores = double.PositiveInfinity;

    /// <summary>The machine that the budgets are for.</summary>
    public const int BudgetCores = 2;

    /// <summary>Even a test that only waits needs a core at once when its wait ends.</summary>
    private const double FewestCores = 0.25;

    /// <summary>The minutes that it adds to a run on that machine.</summary>
    public double Minutes => Seconds * Math.Min(Cores, BudgetCores) / BudgetCores / 60;

    /// <summary>The row with a new measurement.</summary>
    public Cost With(double seconds, double cpuSeconds)
    {
        double used = cpuSeconds / Math.Max(seconds, 0.01);
        double cores = Cores is AllCores ? AllCores
            : used > 1.5 && seconds > 10 ? BudgetCores
            : Math.Clamp(Math.Ceiling(used * 20) / 20, FewestCores, 1);
        return this with { Cores = cores, Seconds = Math.Round(Math.Max(seconds, cpuSeconds / cores), 1) };
    }
}
