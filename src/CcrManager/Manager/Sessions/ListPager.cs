using Ccr.CcrManager.Operator;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// Sends long lists in parts, each of which fits one frame. The rest of a list is kept until its session requests it.
/// Only a limited number of lists is kept, and the oldest is dropped first. Its session then has to request the list
/// again.
/// </summary>
internal sealed class ListPager
{
    private readonly Lock _lock = new();
    private readonly List<(Session Session, Action<long> GiveNext)> _kept = [];

    /// <summary>Responds to a request with a list, or with its first part.</summary>
    /// <param name="session">The requesting session.</param>
    /// <param name="reference">The request's number.</param>
    /// <param name="items">The list.</param>
    /// <param name="make">Creates the response from the reference, the part, and whether more follows.</param>
    public void Give<TItem>(
        Session session, long reference, IReadOnlyList<TItem> items,
        Func<long, IReadOnlyList<TItem>, bool, SessionMessage> make)
        where TItem : IBerValue
    {
        int count = FrameBudget.Count(items);
        bool more = count < items.Count;
        Action<long>? next = more ? later => Give(session, later, [.. items.Skip(count)], make) : null;
        Keep(session, next);
        session.Send(make(reference, more ? [.. items.Take(count)] : items, more));
    }

    /// <summary>Responds to <see cref="AskRest"/>.</summary>
    public void GiveNext(Session session, long reference)
    {
        Action<long>? next;
        lock (_lock)
        {
            next = _kept.Find(one => one.Session == session).GiveNext;
        }

        if (next is null)
        {
            session.Refuse(reference, RefusalCode.WrongState, "The rest of the list is no longer available: request "
                + "the list again.");
            return;
        }

        next(reference);
    }

    /// <summary>Drops the list of a session that has ended.</summary>
    public void Drop(Session session) => Keep(session, null);

    private void Keep(Session session, Action<long>? next)
    {
        lock (_lock)
        {
            _kept.RemoveAll(one => one.Session == session);
            if (next is null || session.IsDown)
            {
                return;
            }

            if (_kept.Count >= SessionLimits.ListsKeptMax)
            {
                _kept.RemoveAt(0);
            }

            _kept.Add((session, next));
        }
    }
}
