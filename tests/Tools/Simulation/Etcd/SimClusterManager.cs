using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Clustering;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Simulation;

/// <summary>A real lane on a real slot, with a Server that agrees to everything, a Client, and simple links.</summary>
internal sealed class SimClusterManager(ClusterWorld world, ClusterSlot slot, ClusterPlaces places)
{
    /// <summary>Hello, welcome and two announcements, on a connection in each direction.</summary>
    private const int MessagesForNewLink = 8;

    private const long DelayUs = 200, FlushUs = 2_000;
    private static readonly SessionId Server = new(1), Client = new(2);

    private readonly Lane _lane = new(0, 1, new LaneOptions());
    private readonly OutputGate _gate = new();
    private readonly Dictionary<LinkId, SimClusterManager> _links = [];
    private readonly Dictionary<DeadlineId, SetDeadline> _deadlines = [];
    private long _appended, _reference;

    public ManagerIdentity Self => slot.Log.Self;

    public bool IsUp { get; private set; } = true;

    /// <summary>It is lost at its next decision: true after the flush, false before.</summary>
    public bool? DiesDecided { get; set; }

    private string Address => $"{slot.Node}:{Self.Epoch}";

    public SimClusterManager Start()
    {
        world.Listening[slot.Address = Address] = this;
        Post(new Restarted(Self, slot.Log.Recovered, []));
        if (slot.IsOwn)
        {
            Post(new ServerUp(Server, slot.Node, 1, []));
            Post(new SessionReceived(Server, new Found(slot.Node, [], true)));
        }

        return this;
    }

    public void Run(string[] servers) => Post(new TransOpenReceived(
        Client,
        new TransOpen(++_reference, servers, 0),
        new AtomicActionId(AeTitle.Of(Self.Node), Suffix.OfCounter(Self.Epoch, (ulong)_reference))));

    private void Post(Input input) => world.Clock.In(DelayUs, () => Step(input));

    private void Step(Input input)
    {
        if (!IsUp || (input is LinkReceived received && !_links.ContainsKey(received.Link)))
        {
            return;
        }

        (List<Output> outputs, List<Departure> released) = ([], []);
        (_lane.NowMs, _lane.UtcUs) = (world.Clock.NowUs / 1_000, world.Clock.NowUs);
        _lane.Step(input, outputs);
        if (input is LogForced forced)
        {
            _gate.Forced(forced.Position, released);
        }

        foreach (Output output in released.Concat(outputs.Where(one => one is not Departure held || _gate.Admit(held))))
        {
            Execute(output);
        }
    }

    private void Execute(Output output)
    {
        switch (output)
        {
            case Append append:
                _appended++;
                slot.Log.Append(append.Content);
                world.Clock.In(FlushUs, () => Flush(append));
                break;
            case SendOnLink send when _links.TryGetValue(send.Link, out SimClusterManager? peer):
                world.LinkMessages++;
                peer.Post(new LinkReceived(send.Link, send.Message));
                break;
            case SendToSession send when Answer(send.Message) is { } answer:
                Post(new SessionReceived(send.Session, answer));
                break;
            case ConnectTo connect:
                Connect(connect.Node);
                break;
            case LocateServer locate:
                Post(new ServerLocated(locate.Server, places.Find(locate.Server).Places.Single().Node, null));
                break;
            case SetDeadline set:
                _deadlines[set.Deadline] = set;
                world.Clock.In(set.DelayMs * 1_000L, () => Reach(set));
                break;
            case ClearDeadline clear:
                _deadlines.Remove(clear.Deadline);
                break;
        }
    }

    private void Reach(SetDeadline set)
    {
        if (ReferenceEquals(_deadlines.GetValueOrDefault(set.Deadline), set))
        {
            Step(new DeadlineReached(set.Deadline));
        }
    }

    private void Flush(Append append)
    {
        bool? dies = append.Content is LogCommit ? DiesDecided : null;
        if (IsUp && append.Forced && dies != false)
        {
            slot.Log.Force();
            Post(new LogForced(_appended));
        }

        IsUp &= dies is null;
        foreach (
            (LinkId link, SimClusterManager peer) in _links.Where(one => !IsUp && one.Value._links.Remove(one.Key)))
        {
            peer.Post(new LinkDown(link, "The machine is lost."));
        }
    }

    private void Connect(NodeName node)
    {
        if (world.Listening.GetValueOrDefault(slot.Find(node)!.Address) is not { IsUp: true } peer)
        {
            Post(new ConnectFailed(node, "Nobody listens."));
            return;
        }

        LinkId link = new(world.LinkMessages += MessagesForNewLink);
        (_links[link], peer._links[link]) = (peer, this);
        peer.Post(new LinkUp(link, Self, 1, false, Address));
        Post(new LinkUp(link, peer.Self, 1, true, peer.Address));
    }

    private SessionMessage? Answer(SessionMessage message)
    {
        if (message is BranchMessage order and (Prepare or Commit or RollbackBranch))
        {
            world.Branches[(order.Action, order.Server)] =
                order is Prepare ? Outcome.InDoubt : order is Commit ? Outcome.Committed : Outcome.RolledBack;
        }

        return message switch
        {
            TransOpenAck opened => new TransClose(++_reference, opened.Action, CloseAnswer.Done),
            Begin one => new Begun(one.Server, one.Action, one.Branch),
            Prepare one => new Ready(one.Server, one.Action, one.Branch),
            Commit one => new Done(one.Server, one.Action, one.Branch, DoneOutcome.Committed, ""),
            RollbackBranch one => new Done(one.Server, one.Action, one.Branch, DoneOutcome.RolledBack, ""),
            _ => null,
        };
    }
}
