using Ccr.Explorer.Lanes;
using Ccr.Explorer.Nodes;
using Ccr.Explorer.Search;
using Ccr.Protocol.Messages;

namespace Ccr.Explorer.World;

/// <summary>
/// The whole: nodes around real lanes, the connections between them, and the faults that are left. A state is a number
/// for each node, one for the network, and the faults.
/// </summary>
internal sealed partial class WorldSpace : StateSpace
{
    private readonly WorldOptions _options;
    private readonly Cast _cast;
    private readonly LaneAutomaton _lanes;
    private readonly NodeAutomaton[] _nodes;
    private readonly RowInterner _links = new();
    private readonly RowInterner _networks = new();
    private readonly RowInterner _open = new();
    private readonly List<NetworkFacts> _facts = [];
    private readonly int[] _next;
    private readonly Watch _watch;
    private bool _quiet;
    private (int Node, int State) _accepted = (-1, 0);
    private (int Node, int[] Through) _alone = (0, []);

    /// <summary>Sets the nodes up.</summary>
    public WorldSpace(WorldOptions options)
    {
        _options = options;
        int[] opened = [.. Enumerable.Range(0, options.Nodes)
            .Where(n => (n > 0 || options.RootServes) && !(options.IsChain && n == 2))];
        _cast = new Cast(options.Nodes) { Opened = opened, ReportsVisible = options.Variants.Visible };
        _lanes = new LaneAutomaton(_cast, options.Lanes);
        _nodes = [.. Enumerable.Range(0, options.Nodes).Select(n => new NodeAutomaton(
            _cast, _lanes, n, options.Variants, options.IsChain && n == 1 ? 2 : -1))];
        _next = new int[options.Nodes + 4];
        _watch = new Watch(_cast, _open);
    }

    /// <summary>Lane states found.</summary>
    public int LaneStates => _lanes.Count;

    /// <summary>Inputs that real lanes were stepped with.</summary>
    public long LaneSteps => _lanes.Steps;

    /// <summary>Different inputs in different lane states.</summary>
    public int LaneMoves => _lanes.Moves;

    /// <summary>Different states of what the invariants know.</summary>
    public int WatchStates => _watch.Count;

    /// <summary>Node states found.</summary>
    public int NodeStates => _nodes.Sum(n => n.Count);

    /// <summary>Different steps in different node states.</summary>
    public int NodeMoves => _nodes.Sum(n => n.Moves);

    /// <summary>Messages that arrived, and were on their way still.</summary>
    public long Repeated { get; private set; }

    /// <summary>
    /// Holds a sample of the lanes that were taken for equal against it: the first difference, or null.
    /// </summary>
    public string? CompareMerges(out int compared)
    {
        var guard = new MergeGuard(_lanes);
        string? difference = guard.Compare();
        compared = guard.Compared;
        return difference;
    }

    /// <inheritdoc/>
    public override int Width => _nodes.Length + 4;

    private int Net => _nodes.Length;

    private int FaultsAt => _nodes.Length + 1;

    private int LateAt => _nodes.Length + 2;

    private int WatchAt => _nodes.Length + 3;

    /// <inheritdoc/>
    public override void Initial(ISuccessors into)
    {
        for (int n = 0; n < _nodes.Length; n++)
        {
            _next[n] = _nodes[n].Initial;
        }

        _next[Net] = new Network().Number(_links, _networks);
        _next[FaultsAt] = _options.Faults;
        _next[LateAt] = -1;
        into.Add(_next, default);
    }

    /// <inheritdoc/>
    public override void Expand(ReadOnlySpan<int> state, ISuccessors into)
    {
        NetworkFacts network = FactsOf(state[Net]);
        if (IsClean(state) && state[0] != _nodes[0].Initial)
        {
            return; // all is over
        }

        _quiet = true;
        FindTurn(state, network);
        for (int node = 0; node < _nodes.Length; node++)
        {
            if (IsTurnOf(node))
            {
                NodeFacts facts = _nodes[node].FactsOf(state[node]);
                Locals(state, into, node, facts);
                Connects(state, network.Network, into, node, facts);
            }
        }

        Arrivals(state, network, into);
        LooseMessages(state, network.Network, into);
        Deadlines(state, into);
        BecomesLate(state, into);
    }

    // While a node is busy with its own work, all that reaches it is late by a fault, and other nodes wait.
    private bool IsLate => _busy >= 0;

    private bool MayReach(ReadOnlySpan<int> state, int node) =>
        IsTurnOf(node) && (_busy < 0 || state[FaultsAt] > 0);

    private void Locals(ReadOnlySpan<int> state, ISuccessors into, int node, NodeFacts facts)
    {
        for (int i = 0; i < facts.Steps.Length; i++)
        {
            (int step, When when) = facts.Steps[i];
            bool fault = when == When.Fault || (when != When.Prompt && IsLate);
            bool waits = when is When.Deadline or When.Retry;
            if (!waits && (!fault || state[FaultsAt] > 0))
            {
                _quiet &= when is not (When.Always or When.Prompt);
                Apply(state, into, node, step, new Step((int)WorldStepKind.Local, node, i), fault);
            }
        }
    }

    // A deadline before its answer is a fault; when nothing else can happen but retries, time simply passes.
    private void Deadlines(ReadOnlySpan<int> state, ISuccessors into)
    {
        if (!_quiet && state[FaultsAt] == 0)
        {
            return;
        }

        List<(int Node, int At, bool TooOften)> due = [];
        for (int node = 0; node < _nodes.Length; node++)
        {
            LocalStep[] steps = _nodes[node].FactsOf(state[node]).Steps;
            for (int i = 0; i < steps.Length && IsTurnOf(node); i++)
            {
                if (steps[i].When is When.Deadline or When.Retry)
                {
                    long asked = _nodes[node].Move(state[node], steps[i].Step).Association;
                    due.Add((node, i, TooOften: asked >> 16 > _options.AssociationsMax));
                }
            }
        }

        // An association gets a number that was never used: a node that tries for ever while another one's own deadline
        // is pending would have no end of states. Time passes for both, so the other's comes first at last.
        bool allTooOften = due.TrueForAll(one => one.TooOften);
        foreach ((int node, int i, bool tooOften) in due)
        {
            if (!tooOften || allTooOften)
            {
                Apply(state, into, node, _nodes[node].FactsOf(state[node]).Steps[i].Step,
                    new Step((int)WorldStepKind.Local, node, i), fault: !_quiet);
            }
        }
    }

    private void Apply(
        ReadOnlySpan<int> state, ISuccessors into, int node, int nodeStep, Step step, bool fault, int from = -1)
    {
        NodeAutomaton automaton = _nodes[node];
        int at = from < 0 ? state[node] : from;
        NodeMove move = automaton.Move(at, nodeStep);
        int left = state[FaultsAt] - (fault ? 1 : 0);
        if (left == 0 && GoesOnAlone(node))
        {
            move = automaton.Whole(move);
        }

        Add(state, into, node, move, step, fault ? 1 : 0);
        if (left > 0)
        {
            NodeMove[] crashes = automaton.CrashesOf(at, nodeStep);
            for (int i = 0; i < crashes.Length; i++)
            {
                Add(state, into, node, crashes[i], step with { C = i + 1 }, fault ? 2 : 1);
            }
        }
    }

    private void Add(ReadOnlySpan<int> state, ISuccessors into, int node, NodeMove? move, Step step, int faults)
    {
        state.CopyTo(_next);
        if (_accepted.Node >= 0)
        {
            _next[_accepted.Node] = _accepted.State;
        }

        _alone = (node, move?.Through ?? []);
        if (move is not null)
        {
            CheckThrough(into, node, move, step);
        }

        if (move?.Broken is { } impossible)
        {
            into.Broken(impossible, step);
            return;
        }

        _next[FaultsAt] = state[FaultsAt] - faults;
        _next[LateAt] = _late;
        Passage passage = PassageOf(state[Net], node, move, step);
        _next[Net] = passage.Next;
        string? broken = null;
        if (passage.Change >= 0)
        {
            _next[WatchAt] = _watch.After(state[WatchAt], passage.Change, out broken);
        }

        if (broken is null)
        {
            into.Add(_next, step, faults > 0);
        }
        else
        {
            into.Broken(broken, step);
        }
    }

    private NetworkFacts FactsOf(int network)
    {
        while (_facts.Count <= network)
        {
            _facts.Add(new NetworkFacts(Network.Of(_networks[_facts.Count], _links), _nodes, _open));
        }

        return _facts[network];
    }

    /// <inheritdoc/>
    public override string Describe(ReadOnlySpan<int> from, Step step)
    {
        var words = new WorldWords(_cast, _lanes, _nodes, FactsOf(from[Net]).Network);
        var finder = new AloneFinder(this, step);
        Expand(from, finder);
        return words.Of(from, step) + words.OfOwn(finder.Found.Node, finder.Found.Through);
    }

    // What the node of a step went through by itself behind it.
    private sealed class AloneFinder(WorldSpace space, Step asked) : ISuccessors
    {
        internal (int Node, int[] Through) Found { get; private set; } = (0, []);

        public void Add(ReadOnlySpan<int> state, Step step, bool fault = false) => Broken("", step);

        public void Broken(string what, Step step) => Found = step == asked ? space._alone : Found;
    }
}
