using Ccr.Client.Waits;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <content>The waits for standbys that the server itself does not wait for (ADR 0046).</content>
internal sealed partial class TwoPhaseBranch
{
    /// <summary>The write without which the branch is lost.</summary>
    private Replication _replication;

    private string? _senders;
    private Stamp? _before;

    /// <summary>True if its commit acknowledges a message, even though it may have written nothing.</summary>
    public bool HasReceived { get; set; }

    /// <summary>
    /// True if something outside the database follows the commit. The outbox uses a callback too, and a service that
    /// has only read may have callbacks.
    /// </summary>
    public bool HasConsequences =>
        HasReceived || Branch.Action is { Callbacks: not null } or { AtManager.IsExtended: true };

    /// <summary>Null unless the commit has consequences, and its server cannot be made to flush it.</summary>
    private Refusal? WhyNotAlone =>
        HasConsequences && !Branch.IsReadOnly ? Database.Sessions.Guard?.WhyNoConsequences(Inner) : null;

    /// <summary>Recovery repeats a lost COMMIT PREPARED, so only a stamp before the PREPARE shows a loss.</summary>
    private StandbyWatch.Wait BeginWait()
    {
        _before = MayBePrepared || Branch.IsReadOnly ? _before : Database.Proofs?.Begin();
        return Database.Standbys?.Begin() ?? default;
    }

    private async ValueTask<Client.AloneEnd> RefuseAsync(Refusal why)
    {
        await RollbackAsync(CancellationToken.None).ConfigureAwait(false);
        return new(false, Of(why));
    }

    /// <summary>A commit with consequences is flushed, even where the owner accepts the loss of others.</summary>
    private DriverUse UseAlone(ServerLook? before) => _use with
    {
        ReadsPosition = before is not null,
        Flushes = HasConsequences && !Branch.IsReadOnly,
        ReadsSenders = HasConsequences && !Branch.IsReadOnly && Database.Standbys is { MustAsk: true },
    };

    /// <summary>Waits for the statement that has just succeeded. Returns the error if that is not possible.</summary>
    private async ValueTask<Exception?> AwaitStandbysAsync(
        StandbyWatch.Wait wait, string? senders, CancellationToken cancellation)
    {
        try
        {
            _replication = await wait.EndAsync(Inner, _senders = senders, cancellation).ConfigureAwait(false);
            if (Database.Proofs is { } proofs)
            {
                // The other parts may have ended when a prepared branch commits.
                ProofChannel? partners =
                    _replication.LeavesOut && !MayBePrepared ? ProofChannel.Of(Branch.Action, Branch.Context) : null;
                _replication = await proofs.EndAsync(Inner, _replication, _before, partners).ConfigureAwait(false);
            }

            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <summary>A commit that a failover may undo has an unknown outcome.</summary>
    private async ValueTask<OnePhaseResult> AfterCommitAsync(OnePhaseResult result, StandbyWatch.Wait wait)
    {
        if (result.Outcome != OnePhaseOutcome.Committed)
        {
            return result;
        }

        if (await AwaitStandbysAsync(wait, result.Senders, CancellationToken.None).ConfigureAwait(false) is { } error)
        {
            Refusal why = Dialect.Translate(error);
            return result with { Outcome = OnePhaseOutcome.Unknown, Refusal = why, Exception = error };
        }

        Remember(commits: true, name: "");
        return result;
    }

    /// <summary>
    /// The log forgets its decision when the branch has committed, so a failover must not bring the branch back. A
    /// deciding database keeps its decision until the standbys have the commit.
    /// </summary>
    private async ValueTask<EndResult> CommitPreparedAsync(CancellationToken cancellation)
    {
        // A semi-synchronous replica may be given up during this very commit.
        bool waits = Branch.Action?.Enlisted.Overdue is null
            && Database.Standbys is { IsAsynchronous: true } or { IsReadWithWrite: false, HasStandbys: true };
        (StandbyWatch.Wait wait, Replication prepared) = (waits ? BeginWait() : default, _replication);
        EndResult result =
            await Dialect.EndPreparedAsync(Inner, _name, commits: true, _session, cancellation).ConfigureAwait(false);
        if (waits && result.End == BranchEnd.Done
            && await AwaitStandbysAsync(wait, _senders, cancellation).ConfigureAwait(false) is { } error)
        {
            result = EndResult.Unknown(Dialect.Translate(error), error);
        }

        _replication = _replication.Reign is null ? prepared : _replication;
        Remember(commits: true, _name);
        return result;
    }

    private void Remember(bool commits, string name) => Database.Repair.Add(
        Branch.Action?.Client ?? Database.Client, new EndedBranch(Branch.Name.Action, name, commits, _replication));
}
