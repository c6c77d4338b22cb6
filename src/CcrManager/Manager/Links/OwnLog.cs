using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>
/// This manager's log, as others have seen it (SEM-6). Whoever met this node before says what it saw, and the manager
/// judges itself: on an old copy of its log it ends, before anybody acts on its word.
/// </summary>
/// <param name="log">The log.</param>
/// <param name="isOld">Told once, why this manager ends.</param>
/// <param name="position">How far it is forced; null: as the log says.</param>
internal sealed class OwnLog(IAtomicActionLog log, Action<string> isOld, Func<long>? position = null)
{
    /// <summary>Who this manager is, and how far its log is forced.</summary>
    public ManagerIdentity Self =>
        log.Self.Start is { } start ? log.Self with { Start = start with { Position = Position } } : log.Self;

    /// <summary>How far the log is forced.</summary>
    public long Position => position?.Invoke() ?? log.Position;

    /// <summary>Null when the log goes on from what was seen; otherwise this manager has ended, and why.</summary>
    /// <param name="seen">The last that was seen of this log.</param>
    /// <param name="source">Who saw it, for people.</param>
    public Refusal? Judge(ManagerIdentity? seen, string source)
    {
        return seen is null || log.WhyOld(seen) is not { } why ? null : IsOld(why, source);
    }

    /// <summary>Ends this manager, whose log is an old copy.</summary>
    public Refusal IsOld(string why, string source)
    {
        string reason = $"The log of {log.Self.Node} is an old copy: according to {source}, {why}.";
        try
        {
            log.GiveUp(reason);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // It could not be kept: the next start is told again. This one ends all the same.
        }

        isOld(reason);
        return new Refusal(RefusalCode.StaleIdentity, reason);
    }
}
