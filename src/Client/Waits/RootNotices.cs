using Ccr.Client.Escapes;
using Ccr.Protocol;
using Ccr.Protocol.Messages;

namespace Ccr.Client.Waits;

/// <summary>Passes on what the services of a transaction have reported to its root.</summary>
internal static class RootNotices
{
    public static void Receive(CcrClient client, ManagerSession session, WaitNotice notice, AtomicAction? action)
    {
        if (notice.Report.Proofs is { } note)
        {
            client.ProofsReceived?.Invoke(new(session, notice.Action, null), notice.Report.Sender, note);
        }
        else if (notice.Report.Effect is { } effect)
        {
            client.ServiceEffects.Add(notice.Action, action, Printable.Of(effect));
        }
        else if (action is not null)
        {
            WaitChannel.Of(action).Receive(notice.Report);
        }
    }
}
