using System.Net;

namespace Ccr.Artemis;

/// <summary>A <see cref="Passage"/> with its sockets: the outer one lasts, the inner ends with the program.</summary>
internal sealed class DoorConnection(Door door, Poller poller, Action<DoorConnection> changed)
{
    private PlainSocket? _outer;
    private PlainSocket? _inner;
    private Call? _outerCall;
    private Call? _innerCall;
    private bool _wasReset; // inside; a send has been told, so that the next receive is not

    internal Door Door => door;

    internal Passage Passage { get; } = new(door.LeadsIn);

    /// <summary>The door's address and the caller's; null where the door leads out.</summary>
    internal (IPEndPoint Own, IPEndPoint Caller)? Outside { get; private set; }

    /// <summary>The program's address and the door's, in the group's network.</summary>
    internal (IPEndPoint Own, IPEndPoint Door) Inside { get; private set; } = (null!, null!);

    internal bool HasInner => _inner is not null;

    internal bool IsCallingInside => _innerCall is not null;

    /// <summary>The outside has had all that there will be.</summary>
    internal bool IsEndPassed { get; private set; }

    /// <summary>Both sockets are closed.</summary>
    internal bool IsOver { get; private set; }

    /// <summary>Since when an answer waits, or since when the connection lingers.</summary>
    internal long? Since { get; set; }

    /// <summary>The program has called, and that is committed: now the outside may hear of it.</summary>
    internal bool IsToCallOutside => _outer is null && !IsOver && Passage.IsCertain;

    internal void CalledFromOutside(PlainSocket socket, IPEndPoint caller)
    {
        Outside = (socket.Address, caller);
        WatchOuter(socket);
    }

    /// <summary>The program has called, or has called again at its restart.</summary>
    internal void CalledFromInside(PlainSocket socket, IPEndPoint caller)
    {
        Inside = (caller, socket.Address);
        WatchInner(socket);
    }

    /// <summary>Calls one after the other until one answers.</summary>
    internal void CallOutside(IEnumerable<(PlainSocket Socket, IPEndPoint Target)> ways) =>
        _outerCall = new Call(ways, (socket, _) => WatchOuter(socket));

    /// <inheritdoc cref="CallOutside"/>
    internal void CallInside(IEnumerable<(PlainSocket Socket, IPEndPoint Target)> ways) =>
        _innerCall = new Call(ways, (socket, target) =>
        {
            Inside = (target, socket.Address);
            WatchInner(socket);
        });

    /// <summary>Moves what can be moved now.</summary>
    /// <param name="room">To read into.</param>
    /// <param name="most">Octets that are kept in each direction.</param>
    internal void Pump(Span<byte> room, int most)
    {
        FollowCalls();
        HearOutside(room, most);
        if (_inner is not null && _innerCall is null)
        {
            Give(_inner);
        }

        do
        {
            HearProgram(room, most);
        }
        while (Pass() && Passage.IsBehind); // what has left has made room

        if (IsEndPassed && Passage.IsClosed && Passage.HasOutsideEnded)
        {
            CloseGently();
        }
    }

    internal void HearProgram(Span<byte> room, int most)
    {
        while (_inner is not null && _innerCall is null && Passage.Ending == Ending.None && Passage.OctetsSaid < most)
        {
            int got = _inner.Receive(room);
            if (got == PlainSocket.WouldWait)
            {
                return;
            }

            Passage.Say(room[..Math.Max(got, 0)]);
            Passage.End(got > 0 ? Ending.None : got < 0 || _wasReset ? Ending.Reset : Ending.Finished);
        }
    }

    /// <summary>What the program's kernel holds back of what it wrote before the cut comes now.</summary>
    internal void AskForRest() => _inner?.Acknowledge();

    internal void DropInner()
    {
        poller.Close(_inner);
        (_inner, _innerCall, _wasReset) = (null, null, false);
    }

    internal void CloseGently()
    {
        _outer?.CloseGently();
        _inner?.CloseGently();
        Reset();
    }

    /// <summary>Always allowed: a reset says nothing of what was done.</summary>
    internal void Reset()
    {
        DropInner();
        poller.Close(_outer);
        (_outer, _outerCall, IsOver) = (null, null, true);
    }

    private void WatchOuter(PlainSocket socket)
    {
        poller.Close(_outer);
        _outer = poller.Watch(socket.ForPassing(), hasError =>
        {
            if (hasError && _outerCall is null && door.LeadsIn)
            {
                Reset(); // also while nothing is read; one who was called may have left an answer
            }

            changed(this);
        });
    }

    private void WatchInner(PlainSocket socket)
    {
        poller.Close(_inner);
        _inner = poller.Watch(socket.ForPassing(), _ => changed(this));
    }

    private void FollowCalls()
    {
        if (_innerCall?.Follow() is { } inside)
        {
            _innerCall = null;
            Passage.End(inside ? Ending.None : Ending.Reset); // a refusal is an answer too: the program may be dead
        }

        if (_outerCall?.Follow() is { } outside)
        {
            _outerCall = null;
            if (!outside)
            {
                Reset();
            }
        }
    }

    private void HearOutside(Span<byte> room, int most)
    {
        while (_outer is not null && _outerCall is null && !Passage.HasOutsideEnded && Passage.OctetsHeard < most)
        {
            int got = _outer.Receive(room);
            if (got == PlainSocket.WouldWait)
            {
                return;
            }

            if (got < 0)
            {
                Reset();
                return;
            }

            Passage.Hear(room[..got]);
            if (got > 0 && Passage.IsClosed)
            {
                return; // nobody wants it: a caller who never stops must not keep the door busy
            }
        }
    }

    private void Give(PlainSocket inner)
    {
        while (!Passage.ToGive.IsEmpty)
        {
            int put = inner.Send(Passage.ToGive);
            if (put < 0)
            {
                _wasReset |= put == PlainSocket.WasReset;
                return;
            }

            Passage.Given(put);
        }

        if (Passage.IsEndToGive)
        {
            inner.SendEnd();
            Passage.EndGiven();
        }
    }

    /// <summary>True: octets have left.</summary>
    private bool Pass()
    {
        bool hasPassed = false;
        while (_outer is not null && _outerCall is null && !IsEndPassed)
        {
            int put = Passage.ToPass.IsEmpty ? 0 : _outer.Send(Passage.ToPass);
            if (put > 0)
            {
                Passage.Passed(put);
                hasPassed = true;
            }
            else if (put is not (0 or PlainSocket.WouldWait) || Passage.EndToPass == Ending.Reset)
            {
                Reset();
            }
            else if (Passage.EndToPass == Ending.Finished)
            {
                _outer.SendEnd();
                IsEndPassed = true;
            }
            else
            {
                break;
            }
        }

        return hasPassed;
    }
}
