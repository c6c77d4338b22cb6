using Ccr.Invariants;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.NodeCrashes;

/// <summary>
/// The end of an action as it is seen from outside the processes: what each file holds, and what the Client was told.
/// The rules of all layers (<see cref="AtomicityChecker"/>) judge it.
/// </summary>
internal static class EndSeen
{
    /// <summary>The rule that this end breaks, or null.</summary>
    /// <param name="told">Committed or not.</param>
    /// <param name="ends">Of each Server that was to change something: did it?</param>
    public static string? Broken(Told told, IEnumerable<(string Server, bool Changed)> ends)
    {
        var tokyo = NodeName.Parse("tokyo");
        AtomicActionId action = AtomicActionId.TryParse(told.Action, out AtomicActionId? known)
            ? known
            : new AtomicActionId(AeTitle.Of(tokyo), Suffix.OfInteger(0)); // it was refused before it had a name
        AtomicityChecker checker = new();
        try
        {
            int number = 0;
            foreach ((string server, bool changed) in ends)
            {
                BranchId branch = new(AeTitle.Of(tokyo), Suffix.OfInteger(++number));
                checker.See(new BranchEnded(
                    NodeName.Parse(server.Split('.')[0]), server, action, branch, changed, EndCause.Ordered));
            }

            checker.See(new ClientTold(tokyo, told.Committed == true
                ? new DoneCommit(1, action, [])
                : new RolledBack(1, action, new Refusal(RefusalCode.Asked, told.Why), [])));
            return null;
        }
        catch (InvariantBrokenException rule)
        {
            return rule.Message;
        }
    }
}
