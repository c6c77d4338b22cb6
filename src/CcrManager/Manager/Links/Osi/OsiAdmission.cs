using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Responds to A-ASSOCIATE: identifies the caller, and finds the link that its association belongs to.
/// </summary>
internal sealed class OsiAdmission(OsiNetwork network)
{
    private const CcrRequirements Units = CcrRequirements.StaticCommitment | CcrRequirements.NochangeCompletion;

    public void Answer(OsiConnection connection, AssociateRequested request)
    {
        using (connection.Enter())
        {
            if (connection.Association.End is null)
            {
                Identify(connection, request);
            }
        }

        connection.Flush();
    }

    private void Identify(OsiConnection connection, AssociateRequested request)
    {
        OsiAssociation association = connection.Association;
        EntityTitle calling = request.Calling;
        Partner? partner = network.Partners.FirstOrDefault(one => one.Title.Whole!.Equals(calling.Whole));
        NodeName name = partner?.Identity.Node ?? (request.HasExtensions ? calling.Whole?.Node : null) ?? default;
        if (partner is not null)
        {
            association.RejectExtensions();
        }

        if (name.IsNone)
        {
            association.Refuse(
                network.Partners.Any(one => one.Title.HasApTitleOf(calling))
                    ? AcseDiagnostic.CallingAeQualifierNotRecognized
                    : AcseDiagnostic.CallingApTitleNotRecognized,
                $"The calling title {calling} is unknown: add it to Partners.");
        }
        else if (connection.Socket!.Peer is { } certified && !certified.SpeaksFor(name))
        {
            association.Refuse(
                AcseDiagnostic.AuthenticationFailure,
                $"The calling title {calling} belongs to {name}, but the certificate is that of {certified.Node}.");
        }
        else if (request.Initialize is null && partner is not null)
        {
            association.Refuse(AcseDiagnostic.NoReasonGiven, $"The partner {name} sent no C-INITIALIZE.");
        }
        else if (request.Initialize is null)
        {
            AcceptControl(connection, name);
        }
        else if (partner is not null)
        {
            AcceptBranches(connection, partner.Incoming, request.Initialize);
        }
        else
        {
            JoinLink(connection, request, name);
        }
    }

    private void AcceptControl(OsiConnection connection, NodeName node)
    {
        if (network.Table.Add(openedHere: false, default) is not { } link)
        {
            connection.Association.Refuse(
                PresentationRefusal.LocalLimitExceeded,
                $"{ManagerLimits.LinksMax} links are open, which is the limit.");
            return;
        }

        OsiLinkConnection control = new(network, link, connection, node, route: null);
        (connection.User, link.Connection) = (control, control);
        connection.Association.Accept(null);
    }

    /// <summary>
    /// Adds an association to its node's link. A node's branches count only on a link that has verified exactly this
    /// start of the node's log (SEM-6).
    /// </summary>
    private void JoinLink(OsiConnection connection, AssociateRequested request, NodeName node)
    {
        ManagerIdentity? caller = (request.Initialize!.User.Profile() as IdentityData)?.Identity;
        foreach (Link link in network.Table.All.Where(one => !one.OpenedHere).OrderByDescending(one => one.Id.Value))
        {
            if (link.Connection is not OsiLinkConnection control || control.Node != node)
            {
                continue;
            }

            if (!control.Settled.IsCompleted) // this connection has arrived before the link's handshake has ended
            {
                _ = control.Settled.ContinueWith(_ => Answer(connection, request), TaskScheduler.Default);
                return;
            }

            if (link is { Phase: LinkPhase.Up, Peer: { } peer } && peer == caller
                && peer.Start?.Mark == caller.Start?.Mark)
            {
                AcceptBranches(connection, control.Branches, request.Initialize);
                return;
            }
        }

        connection.Association.Refuse(
            AcseDiagnostic.NoReasonGiven, $"This start of {node} has no control association with {network.Title}.",
            RefusalCode.AssociationLost);
    }

    private void AcceptBranches(OsiConnection connection, AssociationGroup group, InitializeRi initialize)
    {
        if (group.Add(new IncomingAssociation(group, connection, initialize)) is { } refusal)
        {
            connection.Association.Refuse(
                refusal.Code == RefusalCode.Limit
                    ? PresentationRefusal.LocalLimitExceeded
                    : PresentationRefusal.TemporaryCongestion,
                refusal.Text);
            return;
        }

        connection.Association.Accept(new InitializeRc(VersionNumber.Version2, initialize.Requirements & Units, true)
        {
            User = UserData.Of(new IdentityData(network.Table.Self)),
        });
    }
}
