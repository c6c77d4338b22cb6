using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// The channel of a transaction's root. Only the root knows the transaction's age, and whether its commit has begun.
/// So it filters every report, and it alone makes the transaction a victim.
/// </summary>
internal sealed class RootWaitChannel(AtomicAction action) : WaitChannel
{
    public override void Send(WaitReport report) => Receive(report);

    public override void Receive(WaitReport report)
    {
        bool isVictim = report.Victim is { } error
            && action.State.TryMarkRollbackOnly(new(RefusalCode.Deadlock, Protocol.Printable.Of(error)));
        action.IsVictim |= isVictim;

        // The rollback of a victim ends all cycles through it, so they need no second victim.
        IEnumerable<WaitChain> chains = action.IsVictim ? [] : report.Chains;
        WaitRank rank = new(action.Id.ToString(), action.BeganWithServers, IsCommitting: !action.State.IsOpen);
        report = report with
        {
            Chains = [.. chains.Select(rank.Pass).OfType<WaitChain>()],
            Victim = isVictim ? report.Victim : null,
        };
        base.Receive(report);
        Send(action.AtManager.Session, new WaitNotice(action.Id, Branch: null, report));
    }
}
