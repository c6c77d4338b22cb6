using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Core.AtomicActions.Peers;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Manager.Links;

/// <summary>
/// Carries the questions about calls that a database decides (ADR 0051). They go to any replica of the other
/// application, because no log has a record that would give its slot an owner.
/// </summary>
internal sealed class CallQueries(LinkTable links, LinkDialer dialer, LaneSet lanes, TimeProvider time)
{
    /// <summary>A caller waits up to two seconds for the lock on a decision, and then for its standbys.</summary>
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Returns null until the manager's databases have started.</summary>
    public required Func<IDatabaseDesk?> Databases { get; init; }

    public async Task AskForLaneAsync(NodeName node, CallQuestion question)
    {
        CallAnswer answer = await AskAsync(node, question).ConfigureAwait(false);
        lanes.Of(question.Call!.Action).Post(new CallAnswered(question, answer));
    }

    public async Task AskForSessionAsync(Session session, AskReplicas ask) =>
        session.Send(new ReplicaAnswered(ask.Reference, await AskAsync(ask.Node, ask.Question).ConfigureAwait(false)));

    public async Task AnswerAsync(Link link, CallRequest request)
    {
        CallAnswer answer = Databases() is { } desk
            ? await desk.AnswerAsync(link.Peer!.Node, request.Question).ConfigureAwait(false)
            : CallAnswer.Unknown("It is still starting.");
        Send(link, new CallReply(request.Reference, answer));
    }

    private static void Send(Link link, LinkMessage message)
    {
        link.Connection!.Send(message);
        link.Connection.Flush();
    }

    private async Task<CallAnswer> AskAsync(NodeName node, CallQuestion question)
    {
        // The replica that was heard last is the least likely to be frozen.
        Link[] replicas =
        [
            .. links.All
                .Where(link => link is { Phase: LinkPhase.Up, Peer: { } peer }
                    && SlotNames.AreOfOneApplication(peer.Node, node))
                .OrderByDescending(link => link.HeardAt).DistinctBy(link => link.Peer!.Node),
        ];
        string why = replicas.Length == 0 ? "None is connected." : "Those that are connected run an earlier release.";
        foreach (Link link in replicas.Where(link => link.DecidesCalls))
        {
            CallAnswer? answer = await link.Calls
                .AskAsync(reference => Send(link, new CallRequest(reference, question)), PeerTimeout, time)
                .ConfigureAwait(false);
            if (answer is { Result: not CallResult.Unknown })
            {
                return answer;
            }

            why = $"{link.Peer!.Node}: {answer?.WhyUnknown ?? "It does not respond."}";
        }

        if (question.Call is not null)
        {
            dialer.Want(node);
        }

        return CallAnswer.Unknown($"No replica of {SlotNames.ApplicationOf(node)} has answered. {why}");
    }
}
