using Ccr.CcrManager;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Relates prepared branches to the logs of a store.</summary>
internal static class StoreBranches
{
    /// <summary>The epoch of a branch of this log; null for any other branch.</summary>
    public static uint? EpochOf(PreparedBranch branch, LogIdentity log) => branch switch
    {
        { Managed: { } name } when name.Manager.Log == log => name.Manager.Epoch,
        { Assisted: { } name } when name.LogHash == AssistedName.HashOf(log) => name.Epoch,
        _ => null,
    };

    /// <summary>Stops a manager before it acts on a scan that shows another owner of its log (SEM-6).</summary>
    public static Task InspectAsync(ManagerSurroundings manager, IReadOnlyList<PreparedBranch> shown)
    {
        ManagerIdentity self = manager.Identity;
        foreach (PreparedBranch one in shown.Where(one => one.MayBeEnded))
        {
            if (EpochOf(one, self.Log) is { } epoch && (epoch > self.Epoch || (epoch == self.Epoch
                && manager.Log!.NeverGave(one.Managed?.Action ?? one.Assisted!.Value.ActionAt(self.Node)))))
            {
                manager.Shared!.SawOtherOwner(Printable.Of(one.NativeName));
                break;
            }
        }

        return Task.CompletedTask;
    }
}
