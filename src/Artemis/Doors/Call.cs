using System.Net;

namespace Ccr.Artemis;

/// <summary>A connection in the making, by one way after the other.</summary>
/// <param name="ways">Each with a socket of its own, which is made when its turn has come.</param>
/// <param name="begun">Takes over each socket, and calls <see cref="Follow"/> when it changes.</param>
internal sealed class Call(
    IEnumerable<(PlainSocket Socket, IPEndPoint Target)> ways, Action<PlainSocket, IPEndPoint> begun)
{
    private readonly IEnumerator<(PlainSocket Socket, IPEndPoint Target)> _ways = ways.GetEnumerator();
    private bool _hasBegun;

    /// <summary>Whether somebody has answered; null: that is not known yet.</summary>
    /// <exception cref="IOException">No socket is to be had.</exception>
    internal bool? Follow()
    {
        while (true)
        {
            if (!_hasBegun)
            {
                if (!_ways.MoveNext())
                {
                    return false;
                }

                begun(_ways.Current.Socket, _ways.Current.Target);
                _hasBegun = true;
            }

            switch (_ways.Current.Socket.Connect(_ways.Current.Target))
            {
                case PlainSocket.InProgress:
                    break; // on the loopback it is over already
                case PlainSocket.Already:
                    return null;
                case PlainSocket.Refused or PlainSocket.NoRoute or PlainSocket.NoHost or PlainSocket.TimedOut
                    or PlainSocket.NoAddress:
                    _hasBegun = false;
                    break;
                case var answer:
                    return answer is 0 or PlainSocket.IsConnected; // else he may have acted: no other is called
            }
        }
    }
}
