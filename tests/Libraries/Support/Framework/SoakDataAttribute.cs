using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Ccr.TestSupport;

/// <summary>A case of a theory, like <see cref="InlineDataAttribute"/>, that runs only in the soak.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
[TraitDiscoverer("Ccr.TestSupport.SoakDataAttribute+Discoverer", "Ccr.TestSupport")]
public sealed class SoakDataAttribute(params object[] data) : DataAttribute, ITraitAttribute
{
    /// <inheritdoc/>
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) =>
        Environment.GetEnvironmentVariable("CCR_SOAK") == "1" ? [data] : [];

    /// <summary>Gives the theory the trait by which eng/soak.sh selects it.</summary>
    public sealed class Discoverer : ITraitDiscoverer
    {
        /// <inheritdoc/>
        public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) =>
            [new("Cases", "Soak")];
    }
}
