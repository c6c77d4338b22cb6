namespace Ccr.Evidence;

/// <summary><c>./ccr soak</c> gives long tests more seeds and larger sizes. It has no tests of its own.</summary>
public static class Soak
{
    /// <summary>True in the soak, which sets CCR_SOAK=1.</summary>
    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("CCR_SOAK") == "1";
}
