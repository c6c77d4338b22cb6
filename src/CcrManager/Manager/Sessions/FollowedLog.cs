using Ccr.CcrManager.Links;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// What a Server was told of how far the manager's log has come. An order relies on records that are forced: the Server
/// hears of them first, and would know an old copy of the log by that (SEM-6).
/// </summary>
internal sealed class FollowedLog(OwnLog log)
{
    private long _told = log.Position;

    /// <summary>Called before an order is sent.</summary>
    public void Tell(FramedConnection server)
    {
        long position = log.Position;
        if (position > Volatile.Read(ref _told))
        {
            server.Send(new LogReached(position));
            Volatile.Write(ref _told, position); // behind it: another lane's order must not overtake the word
        }
    }
}
