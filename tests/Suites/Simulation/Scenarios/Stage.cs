using System.Text.RegularExpressions;
using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Ccrctl.Charts;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.Scenarios;

/// <summary>Plays the sentences of a script on nodes with real cores, over a network and a clock in memory.</summary>
internal sealed partial class Stage
{
    private readonly List<(Regex Sentence, Action<Match> Do)> _sentences;
    private readonly Dictionary<string, string> _kills = [];
    private readonly Dictionary<string, (string Peer, string Message)> _cuts = [];
    private Cluster? _cluster;
    private FakeClient? _client;

    internal Stage() => _sentences =
    [
        (Nodes(), m => Begin(m.Groups["names"].Value.Split(' '))),
        (Opens(), m => Open(m.Groups["node"].Value, m.Groups["servers"].Value.Split(' '))),
        (Extends(), m => Extend(m.Groups["server"].Value, m.Groups["other"].Value)),
        (ClientDoes(), m => ClientDo(m.Groups["what"].Value)),
        (Votes(), m => Vote(m.Groups["server"].Value, m.Groups["vote"].Value)),
        (KilledBefore(), m => _kills[m.Groups["node"].Value] = m.Groups["message"].Value),
        (CutOffBefore(), m => _cuts[m.Groups["node"].Value] = (m.Groups["peer"].Value, m.Groups["message"].Value)),
        (NoAnswer(), m => Silence(m.Groups["server"].Value, m.Groups["order"].Value, dies: false)),
        (DiesBefore(), m => Silence(m.Groups["server"].Value, m.Groups["order"].Value, dies: true)),
        (ServerStarts(), m => ServerOf(m.Groups["server"].Value).Start()),
        (Killed(), m => Kill(m.Groups["node"].Value)),
        (StartsAgain(), m => Start(m.Groups["node"].Value)),
        (CutOff(), m => Cluster.Partition(Cluster[m.Groups["a"].Value], Cluster[m.Groups["b"].Value])),
        (Reconnected(), _ => Cluster.Heal()),
        (Pass(), m => Cluster.Advance(1000 * long.Parse(m.Groups["seconds"].Value))),
        (ByHand(), m => Decide(m.Groups["node"].Value, m.Groups["what"].Value)),
    ];

    private Cluster Cluster => _cluster ?? throw new InvalidOperationException("The script begins with 'nodes: ...'.");

    private FakeClient Client => _client ?? throw new InvalidOperationException("No Client has opened an action yet.");

    private AtomicActionId Action => Cluster.Events[0].Action;

    internal void Play(string line)
    {
        foreach ((Regex sentence, Action<Match> act) in _sentences)
        {
            if (sentence.Match(line) is { Success: true } match)
            {
                act(match);
                Cluster.Run();
                return;
            }
        }

        throw new FormatException($"No scenario knows the sentence '{line}'.");
    }

    internal string Chart() => SequenceChart.Render(Cluster.Events);

    private void Begin(string[] names) => _cluster = new Cluster(null, names) { CrashBefore = IsKilled };

    private void Open(string node, string[] servers)
    {
        _client = new FakeClient(Cluster[node]);
        _client.Open(servers);
    }

    private void Extend(string server, string other)
    {
        FakeServer at = ServerOf(server);
        BranchMessage order = at.Orders[^1];
        Cluster.Places[server].FromSession(
            at.Session, new TransOpenSub(Client.NextReference(), order.Action, order.Branch, other));
    }

    private void ClientDo(string what)
    {
        switch (what)
        {
            case "closes it":
                Client.Close();
                break;
            case "rolls it back":
                Client.Rollback();
                break;
            case "asks again":
                _client = new FakeClient(Cluster[Action.Owner.Node.Value]);
                _client.Close(Action);
                break;
            default:
                Client.Acknowledge();
                break;
        }
    }

    private void Vote(string server, string vote) =>
        ServerOf(server).Vote = _ => vote == "vote no change" ? null : false;

    private void Kill(string node)
    {
        Note(node, "killed");
        Cluster[node].Crash();
    }

    private void Start(string node)
    {
        Note(node, "started");
        Cluster[node].Start();
    }

    private void Decide(string node, string what) => new FakeClient(Cluster[node]).Send(new Resolve(
        1, Action, null, what == "commits" ? Decision.Commit : Decision.Rollback, "operator"));

    private void Silence(string server, string order, bool dies)
    {
        FakeServer silent = ServerOf(server);
        silent.Silent = one =>
        {
            bool isIt = one.GetType().Name == order;
            if (isIt && dies)
            {
                silent.Silent = _ => false;
                silent.Crash();
            }

            return isIt;
        };
    }

    private bool IsKilled(Node node, Output output)
    {
        if (output is Departure departure && departure.After > node.ForcedUpTo)
        {
            return false; // it waits for the log, and leaves when that is forced
        }

        if (_cuts.TryGetValue(node.Name.Value, out (string Peer, string Message) cut) && NameOf(output) == cut.Message)
        {
            _cuts.Remove(node.Name.Value);
            Cluster.Partition(node, Cluster[cut.Peer]);
        }

        if (!_kills.TryGetValue(node.Name.Value, out string? before) || NameOf(output) != before)
        {
            return false;
        }

        _kills.Remove(node.Name.Value);
        Note(node.Name.Value, "killed");
        return true;
    }

    /// <summary>As the chart calls it: what a node says is traced just before it leaves.</summary>
    private static string NameOf(Output output) => output switch
    {
        Traced traced when traced.From.StartsWith("manager ", StringComparison.Ordinal) && traced.From != traced.To =>
            traced.What,
        Append { Content: LogReady } => "log-ready",
        Append { Content: LogCommit } => "log-commit",
        _ => "",
    };

    private void Note(string node, string what) =>
        Cluster.Traced(Cluster[node], new Traced(Action, $"manager {node}", $"manager {node}", what, 0));

    private FakeServer ServerOf(string name) => Cluster.Places[name].Servers.Single(s => s.Name == name);

    [GeneratedRegex(@"^nodes: (?<names>[a-z ]+)$")]
    private static partial Regex Nodes();

    [GeneratedRegex(@"^a Client at (?<node>\w+) opens an action over (?<servers>[a-z. ]+)$")]
    private static partial Regex Opens();

    [GeneratedRegex(@"^(?<server>[a-z.]+) extends it to (?<other>[a-z.]+)$")]
    private static partial Regex Extends();

    [GeneratedRegex(@"^the Client (?<what>closes it|rolls it back|asks again|acknowledges the outcome)$")]
    private static partial Regex ClientDoes();

    [GeneratedRegex(@"^(?<server>[a-z.]+) will (?<vote>vote no change|refuse)$")]
    private static partial Regex Votes();

    [GeneratedRegex(@"^(?<node>\w+) will be killed before it (says|writes) (?<message>[A-Za-z-]+)$")]
    private static partial Regex KilledBefore();

    [GeneratedRegex(@"^(?<node>\w+) will be cut off from (?<peer>\w+) before it says (?<message>[A-Za-z-]+)$")]
    private static partial Regex CutOffBefore();

    [GeneratedRegex(@"^(?<server>[a-z.]+) will not answer (?<order>\w+)$")]
    private static partial Regex NoAnswer();

    [GeneratedRegex(@"^(?<server>[a-z.]+) will die before it obeys (?<order>\w+)$")]
    private static partial Regex DiesBefore();

    [GeneratedRegex(@"^(?<server>[a-z]+\.[a-z]+) starts again$")]
    private static partial Regex ServerStarts();

    [GeneratedRegex(@"^(?<node>\w+) is killed$")]
    private static partial Regex Killed();

    [GeneratedRegex(@"^(?<node>\w+) starts again$")]
    private static partial Regex StartsAgain();

    [GeneratedRegex(@"^(?<a>\w+) and (?<b>\w+) are cut off from each other$")]
    private static partial Regex CutOff();

    [GeneratedRegex(@"^the network is whole again$")]
    private static partial Regex Reconnected();

    [GeneratedRegex(@"^(?<seconds>\d+) seconds pass$")]
    private static partial Regex Pass();

    [GeneratedRegex(@"^an operator at (?<node>\w+) (?<what>commits|rolls back) it by hand$")]
    private static partial Regex ByHand();
}
