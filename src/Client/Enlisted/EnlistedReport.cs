using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// What the manager hears of the enlisted branches of one action, or of one Server's branch of it (SEM-9). All messages
/// go one way; the order in which the manager reads them is the order in which they are written here.
/// </summary>
internal sealed class EnlistedReport(
    ManagerSession session, AtomicActionId action, BranchId? of, AtomicAction? own = null)
{
    private readonly List<BranchId> _told = [];
    private readonly List<(ApplicationBranch Branch, BranchEnd End)> _unsaid = [];

    /// <summary>False once the manager was told of a branch: then it has to be told of its end.</summary>
    public bool IsEmpty => _told.Count == 0;

    /// <summary>True if a branch was left to recovery, and no manager could be told.</summary>
    public bool HasUnsaid => _unsaid.Count > 0;

    /// <summary>Tells it of the branches that it does not know yet, before the first PREPARE leaves.</summary>
    /// <param name="branches">The branches.</param>
    /// <param name="timeoutMs">What is left of the action's time.</param>
    /// <param name="isFirstWord">Nothing was said of the action before: the manager need not be woken.</param>
    public void Enlist(IEnumerable<ApplicationBranch> branches, int timeoutMs, bool isFirstWord)
    {
        ApplicationBranch[] fresh = [.. IsEmpty ? branches : branches.Where(b => !_told.Contains(b.Branch))];
        if (fresh.Length == 0)
        {
            return;
        }

        Enlist enlist = Telling(fresh, timeoutMs);
        if (!isFirstWord || !session.TryTellQuietly(enlist))
        {
            session.Send(enlist);
            session.Flush();
        }
    }

    /// <summary>Why the branches cannot be named in one message, or null. Enlist is the longest such message.</summary>
    public Refusal? Check(IEnumerable<ApplicationBranch> branches) =>
        MessageCheck.Of(new Enlist(action, of, int.MaxValue, [.. branches]));

    /// <summary>The manager knows none of the branches after all.</summary>
    public void Reset() => _told.Clear();

    /// <summary>Names the prepared branches; the question for the decision follows in the same flush.</summary>
    public void TellPrepared(IReadOnlyList<ApplicationBranch> branches, bool namesCaller = false)
    {
        if (branches.Count > 0)
        {
            session.Send(new Prepared(action, of, branches) { NamesCaller = namesCaller });
        }
    }

    /// <summary>Branches have ended before anything was decided, or are left to the manager.</summary>
    public void TellOver(IEnumerable<(ApplicationBranch Branch, BranchEnd End)> ends)
    {
        foreach ((ApplicationBranch branch, BranchEnd end) in ends)
        {
            Tell(branch, end);
        }

        TellUnsaid();
    }

    /// <summary>A database has committed, and the manager knows of no branch yet: its log gets the decision.</summary>
    public void TellCommitted(IReadOnlyList<ApplicationBranch> branches)
    {
        if (!session.IsLost)
        {
            _told.AddRange(branches.Select(b => b.Branch));
            session.Send(new Enlist(action, of, 0, branches));
            TellPrepared(branches);
            session.Send(new TransClose(session.NextReference(), action, CloseAnswer.Decided));
            session.Flush(); // nobody waits for an answer
        }
    }

    /// <summary>Branches have ended, as decided or not; returns what is damage.</summary>
    /// <param name="ends">How.</param>
    /// <param name="wanted">What was decided.</param>
    /// <param name="isCommitted">The manager is to commit what it has not heard of yet, and need not ask.</param>
    public IReadOnlyList<Damage> TellEnds(
        IReadOnlyList<(ApplicationBranch Branch, BranchEnd End)> ends, DoneOutcome wanted, bool isCommitted = false)
    {
        List<Damage>? damages = null;
        bool othersWait = of is not null || wanted != DoneOutcome.Committed;
        for (int i = 0; i < ends.Count; i++)
        {
            (ApplicationBranch branch, BranchEnd said) = ends[i];

            // Without its owner's session the manager may have ended a branch itself: that it is gone says nothing
            // then.
            BranchEnd end = said.Outcome == DoneOutcome.Hazard && session.IsLost && !IsOnePhase(branch)
                ? BranchEnd.HandedOver
                : said;
            bool isDamage = end.Outcome != wanted && end.Outcome != DoneOutcome.HandedOver;
            if (end.Outcome != wanted)
            {
                DamageOrigins.Add(session.Identity.Log, own?.State.Watch);
                end = isDamage ? end with { Text = end.Text + DamageOrigins.Of(session.Identity.Log, action) } : end;
            }

            Tell(branch, end, isDamage);
            othersWait |= end.Outcome != wanted;
            if (isDamage)
            {
                (damages ??= []).Add(DamageOf(branch, end));
            }
        }

        TellUnsaid(isCommitted || (damages is not null && wanted == DoneOutcome.Committed));
        if (othersWait) // otherwise a Client's Done rides along with the acknowledgement, or the next action
        {
            session.Flush();
        }

        return (IReadOnlyList<Damage>?)damages ?? [];
    }

    /// <summary>Such a branch is never prepared, and the manager may not know its database.</summary>
    private bool IsOnePhase(ApplicationBranch branch) => branch.Server == own?.OnePhase?.Database;

    private Enlist Telling(ApplicationBranch[] fresh, int timeoutMs)
    {
        foreach (ApplicationBranch branch in fresh)
        {
            _told.Add(branch.Branch);
        }

        return new Enlist(action, of, timeoutMs, fresh);
    }

    private void Tell(ApplicationBranch branch, BranchEnd end, bool isDamage = false)
    {
        if (_told.Contains(branch.Branch) && !session.IsLost)
        {
            session.Send(new Done(branch.Server, action, branch.Branch, end.Outcome, end.Text));
        }
        else if ((isDamage || end.Outcome == DoneOutcome.HandedOver) && !IsOnePhase(branch))
        {
            _unsaid.Add((branch, end));
        }
    }

    /// <summary>
    /// The manager hears now of what was prepared without it, for a database that decides: of what is left to it, which
    /// counts as live work until then, and of damage, which it keeps until an operator forgets it (SEM-4). It is told
    /// to roll back, and asks that database first (ADR 0012); but what goes against a commit is damage only where the
    /// manager knows of the commit.
    /// </summary>
    private void TellUnsaid(bool isCommitted = false)
    {
        if (_unsaid.Count == 0 || session.IsLost || Check(_unsaid.Select(one => one.Branch)) is not null)
        {
            return;
        }

        (ApplicationBranch Branch, BranchEnd End)[] unsaid = [.. _unsaid];
        _unsaid.Clear();
        session.Send(Telling([.. unsaid.Select(one => one.Branch)], 0));
        if (isCommitted)
        {
            session.Send(new Prepared(action, of, [.. unsaid.Select(one => one.Branch)]));
            session.Send(new TransClose(session.NextReference(), action, CloseAnswer.Decided));
        }

        foreach ((ApplicationBranch branch, BranchEnd end) in unsaid)
        {
            Tell(branch, end);
        }

        if (!isCommitted)
        {
            session.Send(new TransRollback(session.NextReference(), action));
        }

        session.Flush(); // nobody waits for an answer
    }

    private Damage DamageOf(ApplicationBranch branch, BranchEnd end) => new(
        session.Identity.Node, branch.Branch,
        end.Outcome == DoneOutcome.Hazard ? DamageKind.Hazard : DamageKind.Mix,
        end.Outcome switch
        {
            DoneOutcome.Committed => DamageTaken.Committed,
            DoneOutcome.RolledBack => DamageTaken.RolledBack,
            _ => DamageTaken.Unknown,
        },
        $"{branch.Server}: {end.Text}");
}
