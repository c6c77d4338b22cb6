using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using BranchEnd = Ccr.Client.BranchEnd;

namespace Ccr.SystemTransactions;

/// <summary>
/// The end of a scope whose drivers have prepared: decide, answer the runtime, and hand over to the manager what the
/// drivers have done, for their word is no confirmation (SEM-10). The thread that ends the scope does it. Within the
/// answer the drivers have their second phase, which blocks: told by another thread, the runtime would let the scope go
/// before, and its rows could not be seen yet.
/// </summary>
internal sealed class AssistedCommit(CcrTransactions owner, AssistedWork work, ScopeAnswer answer)
{
    private static readonly TimeSpan RecoveryPause = TimeSpan.FromMilliseconds(500);

    private readonly bool _isDecidedHere = work.IsDecidedHere;
    private AssistedVote? _vote;

    /// <summary>What continues after <see cref="Run"/>. It never fails.</summary>
    public Task HandOver { get; private set; } = Task.CompletedTask;

    public void Run()
    {
        using BlockedThreads.Region blocked = BlockedThreads.Enter();
        CcrOutcome outcome;
        try
        {
            outcome = Decide();
        }
        catch (CcrOutcomeUnknownException e) when (e.Database is not null)
        {
            if (_isDecidedHere || WaitUntilRecovered(e))
            {
                answer.InDoubt(e);
            }

            return;
        }
        catch (CcrOutcomeUnknownException e)
        {
            if (Blocking.Run(new ScopeOutcomeQuery(owner, work.Action.Id).AskAsync(e.Message)) is { } told)
            {
                answer.Ended(told); // the manager sees to the rest
            }

            return;
        }
        catch (Exception e)
        {
            answer.Aborted(e.Message); // nothing was decided
            _ = work.RollbackAsync();
            return;
        }

        if (outcome.IsCommitted)
        {
            work.TrySideBySide();
        }

        answer.Ended(outcome);
        foreach ((XaDatabase database, Replication replication) in _vote?.Replications ?? [])
        {
            database.Repair.Add(owner.Client, new(work.Action.Id, _vote!.Name, outcome.IsCommitted, replication));
        }

        if (outcome.IsCommitted && _vote is { OfOtherRoles.Count: > 0 })
        {
            owner.RoleBranches.Commit(_vote.OfOtherRoles);
        }

        HandOver = HandOverAsync(outcome);
    }

    /// <summary>
    /// The log store may have the decision. A driver that is told "in doubt" rolls its prepared branch back, so it is
    /// told only when the log's next owner has ended all branches. False: the program has stopped first.
    /// </summary>
    private bool WaitUntilRecovered(CcrOutcomeUnknownException unknown)
    {
        owner.Log($"{unknown.Message} Its scope waits for that.");
        while (!owner.Client.IsDisposed)
        {
            AssistedVote now = work.Ask(isDecidedHere: false);
            if (now.HasAnswers && now.Found.Values.All(numbers => numbers.Count == 0))
            {
                return true;
            }

            Blocking.Run(Task.Delay(RecoveryPause, owner.Options.Time));
        }

        return false;
    }

    private CcrOutcome Decide()
    {
        if (work.DriversNow() is { Others: [string other, ..] })
        {
            throw new InvalidOperationException(ErrorMessages.UnknownDriver(other));
        }

        if (_isDecidedHere)
        {
            return work.End.Decide(AskDatabase);
        }

        work.Enlist();
        return Blocking.Run(new ValueTask<CcrOutcome>(work.End.DecideAsync(Verify)));
    }

    /// <summary>The databases are asked, and one decides. Blocks until that is known.</summary>
    /// <exception cref="CcrOutcomeUnknownException">It cannot be known any more; nothing is left to end.</exception>
    private CcrOutcome AskDatabase()
    {
        AssistedVote vote = _vote = work.Ask(isDecidedHere: true);
        return vote.Decision switch
        {
            AssistedDecision.Committed => CcrOutcome.Committed([]),
            AssistedDecision.Refused => CcrOutcome.RolledBack(vote.Why ?? WhyKeyIsTaken()),
            AssistedDecision.Unknown => Blocking.Run(new LostDecision(owner, work).AskAsync(vote.Why!.Text)),
            _ => CcrOutcome.RolledBack(vote.Why!),
        };
    }

    private Refusal WhyKeyIsTaken() => Blocking.Run(new ValueTask<Refusal?>(
        TakenNames.OfDecisionAsync(work.Action, work.Databases.Decider!, work.Name))) ?? DecisionTable.Fenced;

    /// <summary>The databases are asked what is prepared; the manager decides.</summary>
    private DriversVote Verify()
    {
        AssistedVote vote = _vote = work.Ask(isDecidedHere: false);
        return new DriversVote(vote.Why, [.. vote.Found.Where(found => found.Value.Count > 0)
            .Select(found => work.BranchAt(found.Key, vote.NoteOf(found.Key, found.Value[0])))]);
    }

    /// <summary>Where a database has committed, somebody looks later; all else is left to the manager.</summary>
    private async Task HandOverAsync(CcrOutcome outcome)
    {
        try
        {
            if (!_isDecidedHere)
            {
                CcrOutcome ended = await work.End.HandOverAsync(outcome).ConfigureAwait(false);
                if (ended.Damages.Count > 0)
                {
                    owner.Report(work.Action, ended);
                }
            }
            else if (outcome.IsCommitted && _vote!.Decision == AssistedDecision.Committed)
            {
                work.Databases.HasEnded(new DecidedScope(owner, work, _vote));
            }
            else
            {
                work.End.IsOver([.. work.Branches.Select(branch => (branch, BranchEnd.HandedOver))]);
            }
        }
        catch (Exception e)
        {
            owner.Log($"{work.Action.Id}: the manager finishes its branches. {e.Message}");
        }
    }
}
