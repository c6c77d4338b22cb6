using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>A restart: the home names an action, each part is built from its checkpoint of that, all go.</summary>
internal sealed partial class GroupLife
{
    private AtomicActionId? _from;
    private string? _failure;

    /// <summary>Parts that have not called.</summary>
    internal string[] Absent
    {
        get
        {
            lock (_lock)
            {
                return [.. _parts.Keys.Where(node => _guests.GetValueOrDefault(node) is not { Offered: > 0 })];
            }
        }
    }

    internal void BeginRestart(AtomicActionId? from, Dictionary<string, int> parts)
    {
        lock (_lock)
        {
            Packets.Dispose();
            Packets = new PacketSwitch(options.Folder, options.Time);
            _lives.Clear();
            (_phase, _parts, _from) = (Phase.Restarting, parts, from);
            (_failure, _last, _cut) = (null, null, null);
            Array.ForEach([.. _guests.Values], guest => (guest.Offered, guest.Host) = (0, 0));
            Look();
        }
    }

    /// <summary>False: not all parts are built yet.</summary>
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

            Guest[] built = [.. _guests.Values.Where(
                guest => guest is { Offered: > 0, State.Condition: PartCondition.Built } && IsOfThisLife(guest))];
            if (built.Length < _parts.Count)
            {
                return false;
            }

            // A part sends as soon as it is told to go, and the others must be reached by then.
            Array.ForEach(built, guest => Plug(guest, guest.Offered));
            Array.ForEach(built, guest => guest.Link.Say(new PartOrder(PartVerb.Go, "")));
            _phase = Phase.Running;
            Packets.Own.Start();
            return true;
        }
    }

    private void AnswerAtRestart(Guest guest)
    {
        if (guest.State.Condition == PartCondition.Joining)
        {
            if (_parts.ContainsKey(guest.Node))
            {
                Welcome(guest); // which refuses it, and makes way for the part
            }
        }
        else if (!_parts.TryGetValue(guest.Node, out int host))
        {
            guest.Dismiss(PartVerb.Refuse, GoneOnWithout);
        }
        else if (IsOfThisLife(guest) && guest.State.Condition == PartCondition.Lost)
        {
            _failure ??= $"The part on {guest.Node} cannot be restarted: {guest.State.Reason}";
        }
        else if (guest.Offered == 0)
        {
            Offer(guest, host, _from);
        }
    }
}
