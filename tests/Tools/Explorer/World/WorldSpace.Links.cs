using Ccr.Explorer.Lanes;
using Ccr.Explorer.Nodes;
using Ccr.Explorer.Search;

namespace Ccr.Explorer.World;

/// <content>What nodes do to each other: connections, frames, losses.</content>
internal sealed partial class WorldSpace
{
    private void Connects(ReadOnlySpan<int> state, Network network, ISuccessors into, int node, NodeFacts facts)
    {
        foreach (int peer in facts.Connecting)
        {
            NodeFacts there = _nodes[peer].FactsOf(state[peer]);
            if (there.IsUp && MayReach(state, node))
            {
                _quiet = false;
                Connect(state, network, into, node, peer);
            }

            if (!there.IsUp || state[FaultsAt] > 0)
            {
                _quiet &= there.IsUp;
                if (MayReach(state, node))
                {
                    NoConnect(state, into, node, peer, there.IsUp || IsLate);
                }
            }
        }
    }

    // Both ends hear of it at once: between the two nothing could be told apart. The acceptor's lane says nothing.
    private void Connect(ReadOnlySpan<int> state, Network network, ISuccessors into, int node, int peer)
    {
        Link link = network.NewLink(node, peer);
        int accepted = _nodes[peer].Move(state[peer], UpStep(state, link, 1)).Next;
        _accepted = (peer, accepted);
        Apply(state, into, node, UpStep(state, link, 0), new Step((int)WorldStepKind.Connect, node, peer), IsLate,
            from: Waiting(state, node, peer));
        _accepted = (-1, 0);
    }

    private int UpStep(ReadOnlySpan<int> state, Link link, int end)
    {
        int other = link.Node[1 - end];
        int epoch = _nodes[other].FactsOf(state[other]).Epoch;
        var up = new LaneInput(LaneInputKind.LinkUp, link.Slot[end], other, (epoch * 2) + 1 - end);
        return _nodes[link.Node[end]].NumberOf(NetworkFacts.Gets(up));
    }

    private void NoConnect(ReadOnlySpan<int> state, ISuccessors into, int node, int peer, bool fault)
    {
        int failed = _nodes[node].NumberOf(NetworkFacts.Gets(new LaneInput(LaneInputKind.ConnectFailed, peer)));
        Apply(state, into, node, failed, new Step((int)WorldStepKind.NoConnect, node, peer), fault,
            from: Waiting(state, node, peer));
    }

    // The node's state once its connection is on its way.
    private int Waiting(ReadOnlySpan<int> state, int node, int peer) =>
        _nodes[node].Move(state[node], _nodes[node].NumberOf(new NodeStep(NodeStepKind.Connected, peer))).Next;

    private void Arrivals(ReadOnlySpan<int> state, NetworkFacts network, ISuccessors into)
    {
        foreach ((int node, int input, Step step) in network.Arrivals)
        {
            if (MayReach(state, node))
            {
                _quiet = false;
                Apply(state, into, node, input, step, IsLate);
            }
        }

        for (int l = 0; state[FaultsAt] > 0 && _busy < 0 && l < network.Network.Links.Count; l++)
        {
            Link link = network.Network.Links[l];
            if (!link.IsBroken && (IsTurnOf(link.Node[0]) || IsTurnOf(link.Node[1])))
            {
                Add(state, into, 0, null, new Step((int)WorldStepKind.Lose, l), 1);
            }
        }
    }

    // No transport sends anything twice (SEM-15), but managers repeat these (SEM-4): one that arrives and is still on
    // its way is the second.
    private void LooseMessages(ReadOnlySpan<int> state, Network network, ISuccessors into)
    {
        for (int m = 0; m < network.Loose.Count; m++)
        {
            (int from, int to, int frame) = network.Loose[m];
            if (!MayReach(state, to))
            {
                continue;
            }

            bool isUp = _nodes[to].FactsOf(state[to]).IsUp;
            _quiet = false;
            if (isUp)
            {
                int arrives = _nodes[to].NumberOf(
                    NetworkFacts.Gets(new LaneInput(LaneInputKind.FromNode, from, frame)));
                Apply(state, into, to, arrives, new Step((int)WorldStepKind.LooseArrives, m), IsLate);
                if (state[FaultsAt] > 0)
                {
                    Repeated++;
                    Apply(state, into, to, arrives, new Step((int)WorldStepKind.LooseRepeated, m), fault: true);
                }
            }

            if (!isUp || state[FaultsAt] > 0)
            {
                Add(state, into, 0, null, new Step((int)WorldStepKind.LooseLost, m), isUp || IsLate ? 1 : 0);
            }
        }
    }
}
