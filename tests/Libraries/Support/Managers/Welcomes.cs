using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.TestSupport;

/// <summary>The greeting of a fake manager.</summary>
internal static class Welcomes
{
    /// <summary>It has all flags, as that of a real manager.</summary>
    public static Welcome Of(ManagerIdentity manager) => new(1, manager)
    {
        ReportsHealth = true,
        ReportsCompletion = true,
        ReportsVisible = true,
        ReportsWaits = true,
        ReportsOpen = true,
    };
}
