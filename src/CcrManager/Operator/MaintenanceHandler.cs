using Ccr.CcrManager.Health;
using Ccr.CcrManager.Sessions;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Operator;

/// <summary>Handles ccrctl check, drain, peer retire, peer gone and server gone.</summary>
internal sealed class MaintenanceHandler(
    HealthMonitor health, Drain drain, PeerRetirement retirement, ServerRetirement servers)
{
    /// <summary>Handles a message. Returns false if it is not one of those requests.</summary>
    public bool Take(Session session, SessionMessage message)
    {
        switch (message)
        {
            case AskHealth ask:
                _ = ReportAsync(session, ask.Reference);
                return true;
            case DrainNode order:
                drain.Take(session, order);
                return true;
            case RetirePeer order:
                retirement.Take(session, order);
                return true;
            case DeclareGone { IsNode: true } order:
                retirement.Take(session, order);
                return true;
            case DeclareGone order:
                servers.Take(session, order);
                return true;
            default:
                return false;
        }
    }

    /// <summary>The worst problems come first, so a report that is cut to one frame keeps its level.</summary>
    private async Task ReportAsync(Session session, long reference)
    {
        const int Half = ManagerLimits.ReplyOctetsMax / 2;
        NodeHealth report = await health.RefreshAsync(CancellationToken.None).ConfigureAwait(false);
        session.Send(new NodeHealth(
            reference, report.Node, [.. report.Problems.Take(FrameBudget.Count(report.Problems, Half))],
            [.. report.Readings.Take(FrameBudget.Count(report.Readings, Half))]));
    }
}
