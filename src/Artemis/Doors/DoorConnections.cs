using System.Net;

namespace Ccr.Artemis;

/// <summary>All connections through a group's doors, while its program runs. For one thread.</summary>
/// <param name="poller">Watches their sockets.</param>
/// <param name="tell">Takes what the checkpoint server has to know.</param>
/// <param name="time">The clock.</param>
internal sealed class DoorConnections(Poller poller, Action<DoorWord> tell, TimeProvider time)
{
    private readonly HashSet<DoorConnection> _all = [];
    private readonly byte[] _room = new byte[64 << 10];
    private long _octets; // that are kept
    private bool _hasAskedForCut;

    internal IReadOnlyCollection<DoorConnection> All => _all;

    internal DoorWays Ways { get; } = new();

    internal HoldTimes Holds { get; } = new();

    /// <summary>Of a program that runs; null: callers wait for one.</summary>
    internal Porter? Porter { get; set; }

    private int Most => _octets > DoorLimits.AllOctets ? DoorLimits.ScarceOctets : DoorLimits.ConnectionOctets;

    /// <summary>Somebody has called at a door, from outside or from inside.</summary>
    internal void Take(Door door, PlainSocket socket, IPEndPoint caller)
    {
        if (_all.Count >= DoorLimits.ConnectionsMost)
        {
            socket.ForPassing().Dispose();
            return;
        }

        DoorConnection connection = new(door, poller, Pump);
        _all.Add(connection);
        Do(connection, () =>
        {
            if (door.LeadsIn)
            {
                connection.CalledFromOutside(socket, caller);
                Tell(DoorVerb.Opened, connection);
                CallProgram(connection);
            }
            else
            {
                connection.CalledFromInside(socket, caller);
            }
        });
        Pump(connection);
    }

    internal void CallProgram(DoorConnection connection)
    {
        if (Porter is not null)
        {
            connection.CallInside(
                DoorWays.Inside(Porter, connection.Outside!.Value.Caller.Address, connection.Door.InnerPort));
        }
    }

    /// <summary>The program stands: notes how far it has come in each connection.</summary>
    /// <exception cref="IOException">It has ended.</exception>
    internal void Mark(long number)
    {
        Porter porter = Porter ?? throw new IOException("The door has not found the group's network.");
        DoorConnection[] inside = [.. _all.Where(one => one.HasInner && !one.Passage.IsClosed)];
        EndState[] ends = [.. porter.Look(inside.Select(one => one.Inside))];
        _hasAskedForCut = false;
        foreach (DoorConnection connection in _all.Where(one => !one.HasInner && one.Passage.Ending != Ending.None))
        {
            connection.Passage.Stands(number, new EndState(EndKind.Closed, 0, 0)); // it could not be called
        }

        foreach ((DoorConnection connection, EndState end) in inside.Zip(ends))
        {
            if (end.Kind == EndKind.Unknown && !connection.IsCallingInside)
            {
                Do(connection, connection.Reset); // the program may have acted on what it was given, or not
                continue;
            }

            connection.Passage.Stands(number, end);
            if (connection.Passage.IsBehind)
            {
                connection.AskForRest();
            }
        }
    }

    /// <summary>Lets go what a checkpoint covers.</summary>
    internal void Commit(long number)
    {
        foreach (DoorConnection connection in _all.ToArray())
        {
            Passage passage = connection.Passage;
            (int due, int heard, Ending end, bool wasClosed) =
                (passage.ToPass.Length, passage.OctetsHeard, passage.EndToPass, passage.IsClosed);
            Do(connection, () => passage.Commit(number));
            if (passage.ToPass.Length > due && connection.Since is { } since)
            {
                Holds.Add(time.GetElapsedTime(since));
                connection.Since = null;
            }

            if (connection.IsToCallOutside || (due, heard, end, wasClosed)
                != (passage.ToPass.Length, passage.OctetsHeard, passage.EndToPass, passage.IsClosed))
            {
                Pump(connection);
            }
        }
    }

    /// <summary>What no socket tells: a caller who lingers, a program that has read since its door was full.</summary>
    internal void Look()
    {
        foreach (DoorConnection connection in _all.ToArray())
        {
            Passage passage = connection.Passage;
            if (connection.IsEndPassed && passage.IsClosed
                && time.GetElapsedTime(connection.Since ??= time.GetTimestamp()) > DoorLimits.Linger)
            {
                Do(connection, connection.CloseGently);
            }
            else if (connection.IsEndPassed || passage.OctetsHeard + passage.OctetsSaid >= DoorLimits.ScarceOctets)
            {
                Pump(connection);
                AskForCut(passage.OctetsHeard >= Most);
            }
        }
    }

    /// <summary>A new checkpoint server knows nothing yet.</summary>
    internal void TellAll()
    {
        foreach (DoorConnection connection in _all)
        {
            Tell(DoorVerb.Opened, connection);
        }

        _hasAskedForCut = false;
        AskForCut(_all.Any(one => one.Passage.NeedsCut || one.Passage.AwaitsCommit));
    }

    /// <summary>Reads what a program has written that is no more, whatever the limits.</summary>
    internal void HearRest(DoorConnection connection) =>
        Do(connection, () => connection.HearProgram(_room, int.MaxValue));

    internal void Pump(DoorConnection connection)
    {
        Passage passage = connection.Passage;
        long heard = passage.HeardInAll;
        Do(connection, () =>
        {
            if (connection.IsToCallOutside)
            {
                connection.CallOutside(Ways.Outside(connection.Door));
            }

            connection.Pump(_room, Most);
        });
        connection.Since ??= passage.Holds ? time.GetTimestamp() : null;
        bool fillsUp = passage.HeardInAll > heard && passage.OctetsHeard >= Most / 2;
        AskForCut(!connection.IsOver && (passage.NeedsCut || fillsUp));
    }

    /// <summary>Whatever changes a connection is done here, so that the sum of octets stays true.</summary>
    internal void Do(DoorConnection connection, Action work)
    {
        if (!_all.Contains(connection))
        {
            return;
        }

        _octets -= connection.Passage.OctetsHeard + connection.Passage.OctetsSaid;
        try
        {
            work();
        }
        catch (NetworkGoneException)
        {
            connection.DropInner(); // it is called at the restart
        }
        catch (IOException failed)
        {
            tell(new DoorWord(DoorVerb.Say, $"A connection through the door is reset: {failed.Message}"));
            connection.Reset();
        }

        _octets += connection.IsOver ? 0 : connection.Passage.OctetsHeard + connection.Passage.OctetsSaid;
        if (connection.IsOver && _all.Remove(connection))
        {
            Tell(DoorVerb.Closed, connection);
        }
    }

    internal void AskForCut(bool isNeeded)
    {
        if (isNeeded && !_hasAskedForCut)
        {
            _hasAskedForCut = true;
            tell(new DoorWord(DoorVerb.Waits));
        }
    }

    private void Tell(DoorVerb verb, DoorConnection connection)
    {
        if (connection.Outside is { } ends)
        {
            tell(new DoorWord(verb, $"{ends.Own} {ends.Caller}"));
        }
    }
}
