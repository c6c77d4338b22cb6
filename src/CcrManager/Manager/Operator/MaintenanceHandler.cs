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

    private async Task ReportAsync(Session session, long reference) => session.Send(
        HealthSurvey.Fitted(await health.RefreshAsync(CancellationToken.None).ConfigureAwait(false), reference));
}
