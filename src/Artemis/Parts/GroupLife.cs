using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Who belongs to a group, as its home knows it. Each run and each restart is another life; no packet passes between
/// two lives, and no checkpoint is taken without every part of this one. A part leaves only by its own word.
/// </summary>
internal sealed partial class GroupLife(CheckpointServerOptions options) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Guest> _guests = [];
    private readonly Dictionary<string, long> _lives = []; // what each node was welcomed with last

    // What an earlier server has left running has parts that nobody here knows of.
    private readonly bool _isOrphaned = options.Folder.Member is not null;
    private Dictionary<string, int> _parts = [];
    private Phase _phase;
    private PartOrder? _last;
    private (Meeting Meeting, BranchContext Branch)? _cut;

    private enum Phase
    {
        Starting,
        Restarting,
        Running,
        Over,
    }

    internal PacketSwitch Packets { get; private set; } = new(options.Folder, options.Time);

    internal bool IsOver => _phase == Phase.Over;

    internal bool HasGuests
    {
        get
        {
            lock (_lock)
            {
                return _guests.Count > 0;
            }
        }
    }

    /// <summary>Each part of this life; null for one that has no link.</summary>
    internal Guest?[] Parts()
    {
        lock (_lock)
        {
            return [.. _parts.Keys.Select(Linked)];
        }
    }

    /// <summary>A part that joined between the beginning of an action and its checkpoint would be missed.</summary>
    private bool IsCutting => _cut is ({ IsOver: false }, { } branch)
        && !branch.RollbackOrdered.IsCompleted && !branch.Stopped.IsCancellationRequested;

    internal Meeting? MeetingOf(AtomicActionId action)
    {
        lock (_lock)
        {
            return _cut is ({ } meeting, _) && meeting.Action.Equals(action) ? meeting : null;
        }
    }

    /// <summary>A node has called, or has come to something else.</summary>
    internal void Heard(Guest guest, PartState state)
    {
        lock (_lock)
        {
            guest.State = state;
            Guest? known = _guests.GetValueOrDefault(guest.Node);
            if (!guest.IsGone && (known is null || known == guest || TakesOver(guest, known)))
            {
                _guests[guest.Node] = guest;
                Answer(guest);
            }
        }
    }

    /// <summary>The part runs on, and calls again.</summary>
    internal void Lost(Guest guest, string why)
    {
        lock (_lock)
        {
            if (_guests.GetValueOrDefault(guest.Node) == guest)
            {
                _guests.Remove(guest.Node);
            }

            if (_cut is ({ IsOver: false } meeting, _) && meeting.Others.Contains(guest.Node))
            {
                meeting.Refuse($"The link to the part on {guest.Node} is lost: {why}");
            }

            _failure ??= _phase == Phase.Restarting && guest.Offered > 0
                ? $"The link to the part on {guest.Node} was lost while that was built: {why}"
                : null;
        }
    }

    /// <summary>Answers those who had to wait.</summary>
    internal void Look()
    {
        lock (_lock)
        {
            if (_phase == Phase.Starting && !_isOrphaned && options.Folder.Member is not null)
            {
                _phase = Phase.Running;
                Packets.Own.Start();
            }

            Array.ForEach([.. _guests.Values], Answer);
        }
    }

    /// <summary>The parts that an action's checkpoint has to have, and how it is agreed with them.</summary>
    /// <exception cref="CheckpointFailedException">Not all are there.</exception>
    internal (Meeting Meeting, Dictionary<string, PartName> Parts) Open(BranchContext branch)
    {
        lock (_lock)
        {
            _cut = null;
            Look();
            if (_phase != Phase.Running)
            {
                throw new CheckpointFailedException(
                    $"No program of the group '{options.Folder.Name}' runs: start one with run, or restart it.");
            }

            Guest[] guests = [.. _parts.Keys.Select(Reached)];
            if (guests.Select(guest => BackupRules.Against(options, guest, guests)).OfType<string>().FirstOrDefault()
                is { } why)
            {
                throw new CheckpointFailedException(why);
            }

            PartLink[] links = [.. guests.Select(guest => guest.Link)];
            Meeting meeting = new(
                branch.Action, options.Node, [.. _parts.Keys], said => Array.ForEach(links, link => link.Say(said)),
                options.Time);
            _cut = (meeting, branch);
            Array.ForEach(links, link => link.Say(new CutBegun(branch.Action, branch.Tag is Partner.Part)));
            return (meeting, guests.ToDictionary(guest => guest.Node, guest => guest.Name));
        }
    }

    /// <summary>The home's processes are gone. Those who call later hear the same.</summary>
    internal void End(PartVerb verb, string why)
    {
        lock (_lock)
        {
            Packets.Dispose();
            (_phase, _last) = (Phase.Over, _last ?? new PartOrder(verb, why));
            _cut?.Meeting.Refuse(why);
            Look();
        }
    }

    public void Dispose() => Packets.Dispose();

    private bool IsOfThisLife(Guest guest) => _lives.TryGetValue(guest.Node, out long life) && life == guest.State.Life;

    private void Offer(Guest guest, int host, AtomicActionId? cut)
    {
        (guest.Offered, _lives[guest.Node]) = (host, Random.Shared.NextInt64(1, long.MaxValue));
        guest.Link.Say(new PartWelcome(_lives[guest.Node], host, options.Settings.ToOctets(), cut));
    }

    private Guest? Linked(string node) =>
        _guests.GetValueOrDefault(node) is { Host: > 0, Link.IsClosed: false } guest ? guest : null;

    private Guest Reached(string node) => Linked(node) ?? throw new CheckpointFailedException(
        $"The part on {node} is not reached. If its node or its ccrctl was killed, restart the group there, then "
        + "here.");

    /// <summary>The same part may know that its link is dead before the home does. Anybody else has to wait.</summary>
    private bool TakesOver(Guest guest, Guest known)
    {
        string why = $"{guest.Node} has a part of the group '{options.Folder.Name}' already.";
        if (known.IsGone || IsOfThisLife(guest))
        {
            known.Host = 0;
            known.Link.Close($"{guest.Node} has called again.");
            return true;
        }

        if (_phase == Phase.Running && guest.State.Condition != PartCondition.Lost)
        {
            guest.Dismiss(PartVerb.Refuse, why + " Join that one, with its --dir.");
        }
        else
        {
            guest.Link.Close(why);
        }

        return false;
    }

    private void Answer(Guest guest)
    {
        if (guest.IsGone)
        {
            return;
        }

        switch (_phase)
        {
            case Phase.Restarting:
                AnswerAtRestart(guest);
                break;
            case Phase.Running when guest.State.Condition == PartCondition.Joining:
                Welcome(guest);
                break;
            case Phase.Running:
                AnswerPart(guest);
                break;
            case Phase.Over:
                guest.Dismiss(_last!.Verb, _last.Reason);
                break;
        }
    }

    private void AnswerPart(Guest guest)
    {
        bool isPart = _parts.TryGetValue(guest.Node, out int host);
        switch (guest.State.Condition)
        {
            case not PartCondition.Lost when !IsOfThisLife(guest):
            case PartCondition.Running or PartCondition.Lost when !isPart:
            case PartCondition.Built when !isPart && guest.Offered == 0:
                guest.Dismiss(PartVerb.Refuse, GoneOnWithout);
                break;
            case PartCondition.Built or PartCondition.Running when isPart:
                Plug(guest, host);
                break;
            case PartCondition.Built when !IsCutting:
                Plug(guest, _parts[guest.Node] = guest.Offered);
                guest.Link.Say(new PartOrder(PartVerb.Go, ""));
                options.Log($"{guest.Node} has joined as {PartsNetwork.AddressOf(guest.Host)}.");
                break;
            case PartCondition.Ended:
                _parts.Remove(guest.Node);
                Packets.Unplug(host);
                guest.Dismiss(PartVerb.Leave, $"The part on {guest.Node} has ended.");
                options.Log($"The part on {guest.Node} has ended.");
                break;
            case PartCondition.Lost:
                Halt($"{GroupHome.EndsWithPart} on {guest.Node}, which was killed: restart it on {options.Node}.");
                break;
        }
    }

    private string GoneOnWithout =>
        $"The group '{options.Folder.Name}' goes on at {options.Node} without this part: join it --anew.";

    private void Plug(Guest guest, int host)
    {
        if (guest.Host == 0)
        {
            (guest.Host, guest.HeardAt) = (host, options.Time.GetTimestamp());
            Packets.Plug(host, guest.Link);
        }
    }

    private void Welcome(Guest guest)
    {
        if (guest.Offered > 0)
        {
            return;
        }

        HashSet<int> taken = [0, PartsNetwork.HomeHost, .. _parts.Values, .. _guests.Values.Select(one => one.Offered)];
        int host = guest.State.Host > 0
            ? guest.State.Host
            : Enumerable.Range(1, PartState.HostMax).FirstOrDefault(one => !taken.Contains(one));
        string? why = guest.Node == options.Node ? "The group runs on this node: name its --dir instead of --at."
            : _parts.ContainsKey(guest.Node) ? $"The group misses its part on {guest.Node}: restart it there first."
            : host == 0 ? "The group's network has no address left."
            : taken.Contains(host) ? $"Another part has the address {PartsNetwork.AddressOf(host)}."
            : BackupRules.Against(options, guest, _guests.Values.Where(one => one.Offered + one.Host > 0));
        if (why is not null)
        {
            guest.Dismiss(PartVerb.Refuse, why);
            return;
        }

        Offer(guest, host, cut: null);
    }

    /// <summary>No checkpoint could follow: all go back together, as the processes of one node do.</summary>
    private void Halt(string why)
    {
        options.Log(why);
        End(PartVerb.Halt, why);
        if (options.Folder.Member is { } pid)
        {
            options.Kill(pid);
        }
    }
}
