using System.Runtime.CompilerServices;
using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>Keeps the driver's exception beside a refusal, which is a value of the wire and cannot hold one.</summary>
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
