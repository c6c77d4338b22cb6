using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <content>A restart: the home names a transaction, each part restores its checkpoint of it, and all resume.</content>
internal sealed partial class Membership
{
    private AtomicActionId? _from;
    private string? _failure;
    private bool _refusesLoss;

    /// <summary>The parts that have not connected.</summary>
    internal string[] Absent
    {
        get
        {
            lock (_lock)
            {
                return [.. _parts.Keys.Where(node => _connections.GetValueOrDefault(node) is not { Offered: > 0 })];
            }
        }
    }

    internal void BeginRestart(AtomicActionId? from, Dictionary<string, int> parts, bool refusesLoss)
    {
        lock (_lock)
        {
            Packets.Dispose();
            Packets = new PacketSwitch(options.Folder, options.Time);
            _generations.Clear();
            (_phase, _parts, _from, _refusesLoss) = (Phase.Restarting, parts, from, refusesLoss);
            (_failure, _last, _current) = (null, null, null);
            Array.ForEach([.. _connections.Values], connection => (connection.Offered, connection.Host) = (0, 0));
            Poll();
        }
    }

    /// <summary>Resumes all parts. False if some are not restored yet.</summary>
    /// <exception cref="CheckpointFailedException">One cannot be.</exception>
    internal bool TryGo()
    {
        lock (_lock)
        {
            if ((_failure ?? _last?.Reason) is { } why)
            {
                End(PartVerb.Halt, why);
                throw new CheckpointFailedException(why);
            }

            PartConnection[] built = [.. _connections.Values.Where(
                connection => connection is { Offered: > 0, State.Condition: PartCondition.Built }
                    && IsOfThisGeneration(connection))];
            if (built.Length < _parts.Count)
            {
                return false;
            }

            // A part sends as soon as it is told to go, and the others must be reached by then.
            Array.ForEach(built, connection => Plug(connection, connection.Offered));
            Array.ForEach(built, connection => connection.Link.Say(new PartOrder(PartVerb.Go, "")));
            _phase = Phase.Running;
            Packets.Own.Start();
            return true;
        }
    }

    private void AnswerAtRestart(PartConnection connection)
    {
        if (connection.State.Condition == PartCondition.Joining)
        {
            if (_parts.ContainsKey(connection.Node))
            {
                Welcome(connection); // which refuses it, and makes way for the part
            }
        }
        else if (!_parts.TryGetValue(connection.Node, out int host))
        {
            connection.Dismiss(PartVerb.Refuse, GoneOnWithout);
        }
        else if (IsOfThisGeneration(connection) && connection.State.Condition == PartCondition.Lost)
        {
            _failure ??= $"The part on {connection.Node} cannot be restarted: {connection.State.Reason}";
        }
        else if (connection.Offered == 0)
        {
            Offer(connection, host, _from);
        }
    }
}
