using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Operator;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Lanes;

/// <summary>
/// Writes into the manager's log what passes through a lane and needs a person: damage, decisions by hand, and peers
/// that break the protocol. Shared by all lanes, called on theirs.
/// </summary>
internal sealed class Notices(ILogger logger, TimeProvider time)
{
    private const int LinesMax = 10;

    private readonly RareWords _broken = new(line => NoticeLog.Aborted(logger, line), time) { Burst = LinesMax };

    /// <summary>
    /// True for a record that <see cref="Forced"/> has something to say of; damage that is written again, unforced, has
    /// only been noted by the superior.
    /// </summary>
    public static bool IsNotable(LogContent content, bool forced) =>
        content is Heuristic or OperatorNote || (forced && content is LogDamage);

    /// <summary>The record is durable, so what it says is so.</summary>
    public void Forced(LogContent content)
    {
        switch (content)
        {
            case Heuristic heuristic:
                NoticeLog.ByHand(
                    logger, Printable.Of(heuristic.Action.ToString()),
                    heuristic.Decision == Decision.Commit ? "committed" : "rolled back",
                    Printable.Of(heuristic.Operator));
                break;
            case LogDamage damage:
                string action = Printable.Of(damage.Action.ToString());
                string outcome = damage.Outcome switch
                {
                    Outcome.Committed => "is committed",
                    Outcome.InDoubt => "may have committed",
                    _ => "is rolled back",
                };
                NoticeLog.Damage(
                    logger, action, outcome,
                    Printable.Of(string.Join(' ', damage.Damages.Take(3).Select(d => $"At {d.Node}: {d.Text}"))),
                    action);
                break;
            case OperatorNote note:
                NoticeLog.Noted(logger, Printable.Of(note.Operator), Printable.Of(note.Text));
                break;
        }
    }

    /// <summary>A frame leaves on a link: one that ends an association because the peer is wrong is logged.</summary>
    public void Sent(LinkMessage message, FramedConnection peer)
    {
        Refusal? why = message switch
        {
            Abort abort => abort.Refusal,
            Rejected rejected => rejected.Refusal,
            _ => null,
        };
        if (why is { Code: RefusalCode.ProtocolError or RefusalCode.StaleIdentity })
        {
            _broken.Say($"{peer.Tag?.ToString() ?? peer.Description}. {why.Text}");
        }
    }
}

/// <summary>The records of one lane that <see cref="Notices"/> speaks of once they are durable.</summary>
internal sealed class NotableRecords(Notices notices)
{
    private readonly Queue<(long Position, LogContent Content)> _waiting = new();

    /// <summary>A record got this position; the log does not have it yet.</summary>
    public void Appended(long position, LogContent content, bool forced)
    {
        if (Notices.IsNotable(content, forced))
        {
            _waiting.Enqueue((position, content));
        }
    }

    /// <summary>Everything up to this position is durable.</summary>
    public void Forced(long position)
    {
        while (_waiting.TryPeek(out (long Position, LogContent Content) first) && first.Position <= position)
        {
            notices.Forced(_waiting.Dequeue().Content);
        }
    }
}
