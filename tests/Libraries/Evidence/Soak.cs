namespace Ccr.Evidence;

/// <summary>Some tests have a short form for <c>./ccr test</c>, and a long one for <c>./ccr soak</c>.</summary>
public static class Soak
{
    /// <summary>True in the soak, which sets CCR_SOAK=1.</summary>
    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("CCR_SOAK") == "1";
}
