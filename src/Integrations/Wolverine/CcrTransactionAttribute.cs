using System.Data;

namespace Ccr;

/// <summary>Sets the isolation level of a Wolverine handler's Ccr transaction.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class CcrTransactionAttribute : Attribute
{
    /// <summary>The level in all databases. By default each database uses its own default.</summary>
    public IsolationLevel IsolationLevel { get; set; } = IsolationLevel.Unspecified;
}
