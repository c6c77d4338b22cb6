using Ccr.Explorer.Lanes;
using Ccr.Explorer.Nodes;
using Ccr.Explorer.Search;

namespace Ccr.Explorer.World;

/// <content>What a step changes between the nodes: the same for all states of the nodes, so it is found out once.
/// </content>
internal sealed partial class WorldSpace
{
    private readonly Dictionary<(int Net, int Change, int Outside), Passage> _passages = [];

    /// <summary>The network after a step, and a number for what was seen of it (-1: nothing).</summary>
    private readonly record struct Passage(int Next, int Change);

    private Passage PassageOf(int net, int node, NodeMove? move, Step step)
    {
        bool isOwn = (WorldStepKind)step.Kind is WorldStepKind.Local or WorldStepKind.NoConnect;
        int outside = move?.Outside ?? 0;
        if (isOwn && outside == 0)
        {
            return new Passage(net, -1);
        }

        int change = isOwn ? node : node | (step.Kind << 2) | (step.A << 8) | (step.B << 24);
        if (!_passages.TryGetValue((net, change, outside), out Passage passage))
        {
            passage = FindPassage(FactsOf(net), node, move, step);
            _passages.Add((net, change, outside), passage);
        }

        return passage;
    }

    private Passage FindPassage(NetworkFacts from, int node, NodeMove? move, Step step)
    {
        Network before = from.Network, after = before.DeepCopy();
        Change(after, step);
        Observed[] seen = [.. (move?.Seen ?? []).Select(s => Observe(before, after, node, s))];
        foreach (Emission left in move?.Left ?? [])
        {
            if (left.Link >= 0)
            {
                after.Send(node, left.Link, left.Frame);
            }
            else if (!after.Loose.Contains((node, left.To, left.Frame)))
            {
                after.Loose.Add((node, left.To, left.Frame));
            }
        }

        if (move is { Dies: true })
        {
            after.Died(node);
        }

        int next = after.Number(_links, _networks);
        int open = FactsOf(next).Open;
        return new Passage(next, seen.Length == 0 && open == from.Open ? -1 : _watch.ChangeOf(seen, open));
    }

    private static void Change(Network network, Step step)
    {
        switch ((WorldStepKind)step.Kind)
        {
            case WorldStepKind.Deliver:
                network.Links[step.A].To[step.B].RemoveAt(0);
                break;
            case WorldStepKind.Down:
                network.Links[step.A].Slot[step.B] = Link.Gone;
                network.Links[step.A].To[step.B].Clear();
                break;
            case WorldStepKind.Lose:
                network.Links[step.A].IsBroken = true;
                break;
            case WorldStepKind.Connect:
                network.Links.Add(network.NewLink(step.A, step.B));
                break;
            case WorldStepKind.LooseArrives or WorldStepKind.LooseLost:
                network.Loose.RemoveAt(step.A);
                break;
        }
    }

    private static Observed Observe(Network before, Network after, int node, Sight sight)
    {
        if (sight.Kind != SightKind.FrameLeft)
        {
            return new Observed(node, sight);
        }

        Link link = before.LinkOf(node, sight.A) ?? after.LinkOf(node, sight.A)
            ?? throw new InvalidOperationException("a frame left on no link");
        return new Observed(node, sight with { A = 0 }, link.Number, link.Node[1 - link.EndOf(node, sight.A)]);
    }
}
