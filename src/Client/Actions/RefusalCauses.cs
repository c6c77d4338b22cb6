using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Associates a driver's exception with a refusal. A refusal is a wire value, and cannot hold an exception.
/// </summary>
internal static class RefusalCauses
{
    private static readonly ConditionalWeakTable<Refusal, Exception> Causes = [];

    /// <summary>The refusal must be a new instance.</summary>
    public static Refusal CausedBy(this Refusal refusal, Exception? cause)
    {
        if (cause is not null)
        {
            Causes.AddOrUpdate(refusal, cause);
        }

        return refusal;
    }

    public static Exception? Of(Refusal refusal) => Causes.TryGetValue(refusal, out Exception? cause) ? cause : null;
}
