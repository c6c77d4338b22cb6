namespace Ccr.TestSupport;

/// <summary>Skips the marked tests on a machine that lacks one of these <see cref="Prerequisites"/>.</summary>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method, AllowMultiple = true)]
public sealed class NeedsAttribute(string prerequisites) : Attribute
{
    /// <summary>Their names, separated by spaces.</summary>
    public string Prerequisites { get; } = prerequisites;

    /// <summary>On an assembly: only the tests whose namespace begins with this need them.</summary>
    public string Namespace { get; init; } = "";
}
