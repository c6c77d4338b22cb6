using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The home's state machine of which parts belong to the group. <see cref="HomeHandler"/> feeds it, and
/// <see cref="GroupHome"/> asks it at each transaction and restart. Each run or restart is a new generation (a "life"
/// on the wire). No packet passes between generations, and a checkpoint needs every part of the current one. A part
/// leaves only by saying so.
/// </summary>
internal sealed partial class Membership(CheckpointServerOptions options) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, PartConnection> _connections = [];
    private readonly Dictionary<string, long> _generations = []; // what each node was welcomed with last

    // What an earlier server has left running has parts that nobody here knows of.
    private readonly bool _isOrphaned = options.Folder.Member is not null;
    private Dictionary<string, int> _parts = [];
    private Phase _phase;
    private PartOrder? _last;
    private (CheckpointBarrier Barrier, BranchContext Branch)? _current;

    private enum Phase
    {
        Starting,
        Restarting,
        Running,
        Over,
    }

    internal PacketSwitch Packets { get; private set; } = new(options.Folder, options.Time);

    internal bool IsOver => _phase == Phase.Over;

    internal bool HasConnections
    {
        get
        {
            lock (_lock)
            {
                return _connections.Count > 0;
            }
        }
    }

    /// <summary>Each part of this generation; null for one that has no link.</summary>
    internal PartConnection?[] Parts()
    {
        lock (_lock)
        {
            return [.. _parts.Keys.Select(Linked)];
        }
    }

    /// <summary>The other nodes whose parts have not reported their end.</summary>
    internal string[] RemoteNodes()
    {
        lock (_lock)
        {
            return [.. _parts.Keys.Where(node => PartHistory.AdoptedPartOf(node) is null)];
        }
    }

    /// <summary>A part that joined between the beginning of a transaction and its checkpoint would be missed.</summary>
    private bool IsCheckpointing => _current is ({ IsOver: false }, { } branch)
        && !branch.RollbackOrdered.IsCompleted && !branch.Stopped.IsCancellationRequested;

    internal CheckpointBarrier? BarrierOf(AtomicActionId action)
    {
        lock (_lock)
        {
            return _current is ({ } barrier, _) && barrier.Action.Equals(action) ? barrier : null;
        }
    }

    /// <summary>A part has connected, or its state has changed.</summary>
    internal void Heard(PartConnection connection, PartState state)
    {
        lock (_lock)
        {
            connection.State = state;
            PartConnection? known = _connections.GetValueOrDefault(connection.Node);
            if (!connection.IsGone && (known is null || known == connection || TakesOver(connection, known)))
            {
                _connections[connection.Node] = connection;
                Answer(connection);
            }
        }
    }

    /// <summary>The connection is lost. The part keeps running, and reconnects.</summary>
    internal void Lost(PartConnection connection, string why)
    {
        lock (_lock)
        {
            if (_connections.GetValueOrDefault(connection.Node) == connection)
            {
                _connections.Remove(connection.Node);
            }

            if (_current is ({ IsOver: false } barrier, _) && barrier.Others.Contains(connection.Node))
            {
                barrier.Refuse($"The link to the part on {connection.Node} is lost: {why}");
            }

            _failure ??= _phase == Phase.Restarting && connection.Offered > 0
                ? $"The link to the part on {connection.Node} was lost while the part was being restored: {why}"
                : null;
        }
    }

    /// <summary>Answers the parts that had to wait.</summary>
    internal void Poll()
    {
        lock (_lock)
        {
            if (_phase == Phase.Starting && !_isOrphaned && options.Folder.Member is not null)
            {
                _phase = Phase.Running;
                Packets.Own.Start();
            }

            Array.ForEach([.. _connections.Values], Answer);
        }
    }

    /// <summary>The parts that a transaction's checkpoint has to have, and how it is agreed with them.</summary>
    /// <exception cref="CheckpointFailedException">Not all are there.</exception>
    internal (CheckpointBarrier Barrier, Dictionary<string, PartName> Parts) Open(BranchContext branch)
    {
        lock (_lock)
        {
            _current = null;
            Poll();
            if (_phase != Phase.Running)
            {
                throw new CheckpointFailedException(
                    $"No program of the group '{options.Folder.Name}' is running. Start one with run, or restart it.");
            }

            PartConnection[] connections = [.. _parts.Keys.Select(Reached)];
            if (connections.Select(one => BackupRules.Against(options, one, connections)).OfType<string>()
                .FirstOrDefault() is { } why)
            {
                throw new CheckpointFailedException(why);
            }

            PartLink[] links = [.. connections.Select(connection => connection.Link)];
            CheckpointBarrier barrier = new(
                branch.Action, options.Node, [.. _parts.Keys], said => Array.ForEach(links, link => link.Say(said)),
                options.Time);
            _current = (barrier, branch);
            Array.ForEach(links, link => link.Say(new CutBegun(branch.Action, branch.Tag is BackupBranch.Enlistment)));
            return (barrier, connections.ToDictionary(connection => connection.Node, connection => connection.Name));
        }
    }

    /// <summary>The home's processes have ended. Parts that connect later get the same order.</summary>
    internal void End(PartVerb verb, string why)
    {
        lock (_lock)
        {
            Packets.Dispose();
            (_phase, _last) = (Phase.Over, _last ?? new PartOrder(verb, why));
            _current?.Barrier.Refuse(why);
            Poll();
        }
    }

    public void Dispose() => Packets.Dispose();

    private bool IsOfThisGeneration(PartConnection connection) =>
        _generations.TryGetValue(connection.Node, out long life) && life == connection.State.Life;

    private void Offer(PartConnection connection, int host, AtomicActionId? cut)
    {
        (connection.Offered, _generations[connection.Node]) = (host, Random.Shared.NextInt64(1, long.MaxValue));
        GroupSettings told = options.Settings with { RefusesLoss = cut is not null && _refusesLoss };
        connection.Link.Say(new PartWelcome(_generations[connection.Node], host, told.ToBytes(), cut));
    }

    private PartConnection? Linked(string node) =>
        _connections.GetValueOrDefault(node) is { Host: > 0, Link.IsClosed: false } connection ? connection : null;

    private PartConnection Reached(string node) => Linked(node) ?? throw new CheckpointFailedException(
        $"The part on {node} is unreachable. If its node or its ccrctl was killed, restart the group there, "
        + "then here.");

    /// <summary>The same part may know that its link is dead before the home does. Anybody else has to wait.</summary>
    private bool TakesOver(PartConnection connection, PartConnection known)
    {
        string why = $"{connection.Node} already has a part of the group '{options.Folder.Name}'.";
        if (known.IsGone || IsOfThisGeneration(connection))
        {
            known.Host = 0;
            known.Link.Close($"{connection.Node} has reconnected.");
            return true;
        }

        if (_phase == Phase.Running && connection.State.Condition != PartCondition.Lost)
        {
            connection.Dismiss(PartVerb.Refuse, why + " Join that one, with its --dir.");
        }
        else
        {
            connection.Link.Close(why);
        }

        return false;
    }

    private void Answer(PartConnection connection)
    {
        if (connection.IsGone)
        {
            return;
        }

        switch (_phase)
        {
            case Phase.Restarting:
                AnswerAtRestart(connection);
                break;
            case Phase.Running when connection.State.Condition == PartCondition.Joining:
                Welcome(connection);
                break;
            case Phase.Running:
                AnswerPart(connection);
                break;
            case Phase.Over:
                connection.Dismiss(_last!.Verb, _last.Reason);
                break;
        }
    }

    private void AnswerPart(PartConnection connection)
    {
        bool isPart = _parts.TryGetValue(connection.Node, out int host);
        switch (connection.State.Condition)
        {
            case not PartCondition.Lost when !IsOfThisGeneration(connection):
            case PartCondition.Running or PartCondition.Lost when !isPart:
            case PartCondition.Built when !isPart && connection.Offered == 0:
                connection.Dismiss(PartVerb.Refuse, GoneOnWithout);
                break;
            case PartCondition.Built or PartCondition.Running when isPart:
                Plug(connection, host);
                break;
            case PartCondition.Built when !IsCheckpointing:
                Plug(connection, _parts[connection.Node] = connection.Offered);
                connection.Link.Say(new PartOrder(PartVerb.Go, ""));
                options.Events.PartJoined(connection.Node, PartsNetwork.AddressOf(connection.Host));
                break;
            case PartCondition.Ended:
                _parts.Remove(connection.Node);
                Packets.Unplug(host);
                connection.Dismiss(PartVerb.Leave, $"The part on {connection.Node} has ended.");
                options.Events.PartEnded(connection.Node);
                break;
            case PartCondition.Lost:
                Halt(
                    $"{MultiNodeLog.StopsWithPart} on {connection.Node}, which was killed. Restart the group on "
                    + $"{options.Node}.");
                break;
        }
    }

    private string GoneOnWithout =>
        $"The group '{options.Folder.Name}' has continued on {options.Node} without this part. Join it again with "
        + "--anew.";

    private void Plug(PartConnection connection, int host)
    {
        if (connection.Host == 0)
        {
            (connection.Host, connection.HeardAt) = (host, options.Time.GetTimestamp());
            Packets.Plug(host, connection.Link);
        }
    }

    private void Welcome(PartConnection connection)
    {
        if (connection.Offered > 0)
        {
            return;
        }

        HashSet<int> taken =
            [0, PartsNetwork.HomeHost, .. _parts.Values, .. _connections.Values.Select(one => one.Offered)];
        int host = connection.State.Host > 0
            ? connection.State.Host
            : Enumerable.Range(1, PartState.HostMax).FirstOrDefault(one => !taken.Contains(one));
        string? why =
            connection.Node == options.Node ? "The group runs on this node. Specify its --dir instead of --at."
            : _parts.ContainsKey(connection.Node)
                ? $"The group is missing its part on {connection.Node}. Restart it there first."
            : host == 0 ? "The group's network has no address left."
            : taken.Contains(host) ? $"Another part has the address {PartsNetwork.AddressOf(host)}."
            : BackupRules.Against(options, connection, _connections.Values.Where(one => one.Offered + one.Host > 0));
        if (why is not null)
        {
            connection.Dismiss(PartVerb.Refuse, why);
            return;
        }

        Offer(connection, host, cut: null);
    }

    /// <summary>No checkpoint could follow: all go back together, as the processes of one node do.</summary>
    private void Halt(string why)
    {
        options.Events.GroupHalted(why);
        End(PartVerb.Halt, why);
        if (options.Folder.Member is { } pid)
        {
            options.Kill(pid);
        }
    }
}
