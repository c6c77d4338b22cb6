using System.Data.Common;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Protocol.Messages;
using DoneEnd = Ccr.Client.BranchEnd;

namespace Ccr.Resources.Xa;

/// <summary>
/// A branch in an engine that can prepare. A database that was added as one-phase uses this class too, but is never
/// prepared.
/// </summary>
internal sealed partial class TwoPhaseBranch(XaBranch branch, DriverUse use) : BranchKind(branch)
{
    private static readonly Refusal LostBefore = new(RefusalCode.AssociationLost,
        "The connection was lost or closed before the branch was prepared or committed, so nothing was committed: "
        + "retry as a new transaction.");

    private string _name = "";
    private DriverUse _use = use;
    private PreparedSession _session;

    public bool MayBePrepared { get; private set; }

    private XaDialect Dialect => Database.Dialect;

    /// <summary>
    /// Names the branch. Call it only before the branch begins, or before it is prepared if
    /// <see cref="XaDialect.NamesAtPrepare"/>.
    /// </summary>
    public void SetName(XaName name)
    {
        try
        {
            // A branch that names no decider is usually never prepared. A counter's name always has room.
            bool isLeftOut = Dialect.NamesAtPrepare && name is { DecidedBy: 0 } && name.Action.Owner.Node
                == name.Manager.Node && name.Action.Suffix.TryGetCounter(out _, out _);
            (_name, Branch.Name) = (isLeftOut ? "" : Dialect.NativeName(name), name);
        }
        catch (XaNameException) when (name.DecidedBy != 0)
        {
            // There is no room for a decider, so the manager decides.
            SetName(name with { DecidedBy = 0, DeciderOrigin = null, CallPlace = null });
        }
    }

    public override async ValueTask BeginAsync(CancellationToken cancellation)
    {
        string? tag = Database.Sessions.Pins ? null : Database.SessionTag;
        DbTransaction? own;
        (own, IsWriteGuarded) = NeedsWriteGuard
            ? await Dialect.BeginGuardedAsync(Inner, _name, Branch.Level, tag, cancellation).ConfigureAwait(false)
            : (await Dialect.BeginTaggedAsync(Inner, _name, Branch.Level, Branch.Mode, tag, cancellation)
                .ConfigureAwait(false), false);
        _use = _use with { Transaction = own };
        if (Dialect.MayLoseOnePhase(Inner))
        {
            Database.Decider.Refused(); // the decision table may have been checked on another server
        }
    }

    public async ValueTask<ApplicationVote> PrepareAsync(CancellationToken cancellation)
    {
        if (!await Branch.IsReadyToEndAsync().ConfigureAwait(false))
        {
            return ApplicationVote.Refused((await LostAsync().ConfigureAwait(false)).Why!);
        }

        _name = _name is "" ? Dialect.NativeName(Branch.Name) : _name;
        StandbyWatch.Wait wait = BeginWait();
        PrepareResult result = await Dialect
            .PrepareOwnAsync(Inner, _name, Branch.Mode, Database.Sessions, cancellation).ConfigureAwait(false);
        if ((result.Vote == BranchVote.Ready || (result.Vote == BranchVote.NoChange && HasReceived))
            && await AwaitStandbysAsync(wait, result.Senders, cancellation).ConfigureAwait(false) is { } error)
        {
            result = PrepareResult.Unknown(result.Note, Dialect.Translate(error), error);
        }

        switch (result.Vote)
        {
            case BranchVote.Ready:
                (Branch.Stage, _session, MayBePrepared) = (BranchStage.Prepared, result.Session, true);
                Branch.ServerIds = result.Note with
                {
                    Timeline = await Database.TimelineAsync(Inner, result.Life, cancellation).ConfigureAwait(false),
                };
                await MarkAsync().ConfigureAwait(false);
                return ApplicationVote.Ready(Branch.ServerIds.ToString());
            case BranchVote.NoChange:
                Remember(commits: false, _name); // PostgreSQL has prepared it for a moment
                await Branch.ReleaseAsync(isClean: true).ConfigureAwait(false);
                return ApplicationVote.NoChange;
            case BranchVote.Refused:
                Database.Sessions.HasFailedToPrepare |= Dialect.MayForbidPrepare(result.Exception);
                Refusal why = AfterFailedEnd(result.Exception)
                    ?? await CopyShownByAsync(result.Exception).ConfigureAwait(false) ?? result.Refusal;
                await Branch.ReleaseAsync(isClean: true).ConfigureAwait(false);
                return ApplicationVote.Refused(Of(why, result.Exception));
            default:
                Branch.ServerIds = result.Note;
                return ApplicationVote.Unknown(
                    Of(AfterFailedEnd(result.Exception) ?? result.Refusal, result.Exception));
        }
    }

    public async ValueTask<DoneEnd> CommitAsync(CancellationToken cancellation)
    {
        EndResult result = await CommitPreparedAsync(cancellation).ConfigureAwait(false);
        DoneEnd end = result.End switch
        {
            BranchEnd.Done => DoneEnd.Committed,
            BranchEnd.Unknown => DoneEnd.HandedOver,
            _ => await QueryPreparedOutcomeAsync(cancellation).ConfigureAwait(false) switch
            {
                TransactionFate.Committed => await CommittedByOtherAsync(cancellation).ConfigureAwait(false),
                TransactionFate.RolledBack => new DoneEnd(DoneOutcome.RolledBack,
                    $"the prepared branch {_name} was rolled back by somebody else before it was committed."),
                _ when OutcomeTable.MayDecide(Branch.Name.DecidedBy) => DoneEnd.HandedOver, // any replica may commit it
                _ => DoneEnd.Hazard(
                    $"the prepared branch {_name} is missing, and Ccr did not finish it."),
            },
        };
        MayBePrepared = end.Outcome == DoneOutcome.HandedOver;
        await Branch.ReleaseAsync(isClean: result.End == BranchEnd.Done).ConfigureAwait(false);
        return end;
    }

    public override async ValueTask<DoneEnd> RollbackAsync(CancellationToken cancellation)
    {
        EndResult result = Branch.Stage == BranchStage.Prepared
            ? await Dialect.EndPreparedAsync(Inner, _name, commits: false, _session, cancellation)
                .ConfigureAwait(false)
            : await Dialect.RollbackAsync(Inner, _name, cancellation).ConfigureAwait(false);
        if (Branch.Stage == BranchStage.Prepared && result.End == BranchEnd.Done)
        {
            Remember(commits: false, _name);
            await Dialect.LookForKeptWritesAsync(Inner, cancellation).ConfigureAwait(false);
        }

        DoneEnd end = result.End switch
        {
            BranchEnd.Done => DoneEnd.RolledBack,
            // A transaction that was not prepared ends with its connection.
            BranchEnd.Unknown => Branch.Stage == BranchStage.Prepared ? DoneEnd.HandedOver : DoneEnd.RolledBack,
            _ when await QueryPreparedOutcomeAsync(cancellation).ConfigureAwait(false) == TransactionFate.Committed =>
                new DoneEnd(DoneOutcome.Committed, $"the prepared branch {_name} was committed by somebody else."),
            _ => DoneEnd.RolledBack with { WasGone = true },
        };
        if (Branch.RefuseIfWritesKept() is { } kept && end.Outcome == DoneOutcome.RolledBack)
        {
            end = DoneEnd.Mix(kept.Text);
        }

        await Branch.ReleaseAsync(isClean: result.End == BranchEnd.Done).ConfigureAwait(false);
        return end;
    }

    public override async ValueTask<AloneEnd> CommitAloneAsync(CancellationToken cancellation)
    {
        if (!await IsReadyToCommitAloneAsync().ConfigureAwait(false))
        {
            return await LostAsync().ConfigureAwait(false);
        }

        if (WhyNotAlone is { } why)
        {
            return await RefuseAsync(why).ConfigureAwait(false);
        }

        (long sent, ServerLook? before) = (Database.Time.GetTimestamp(), Database.Replicated?.Invoke());
        (DriverUse use, StandbyWatch.Wait wait) = (UseAlone(before), HasConsequences ? BeginWait() : default);
        OnePhaseResult result = await Dialect.CommitOnePhaseAsync(Inner, _name, Branch.Mode, use, cancellation)
            .ConfigureAwait(false);
        return await EndAloneAsync(result, sent, before, wait, cancellation).ConfigureAwait(false);
    }

    public override AloneEnd CommitAlone()
    {
        if (!Blocking.Run(IsReadyToCommitAloneAsync()))
        {
            return Blocking.Run(LostAsync());
        }

        if (WhyNotAlone is { } why)
        {
            return Blocking.Run(RefuseAsync(why));
        }

        (long sent, ServerLook? before) = (Database.Time.GetTimestamp(), Database.Replicated?.Invoke());
        DriverUse use = UseAlone(before) with { Blocks = true };
        StandbyWatch.Wait wait = HasConsequences ? BeginWait() : default;
        OnePhaseResult result = Blocking.Run(new ValueTask<OnePhaseResult>(
            Dialect.CommitOnePhaseAsync(Inner, _name, Branch.Mode, use)));
        return Blocking.Run(EndAloneAsync(result, sent, before, wait, CancellationToken.None));
    }

    public Task<Refusal?> CopyShownByAsync(Exception? error) =>
        TakenNames.OfBranchAsync(
            Branch.Action, Database, Inner, _name is "" ? Dialect.NativeName(Branch.Name) : _name, error);

    /// <summary>
    /// False if the session is known to be closed. Such a session must not get a one-phase commit, because MySQL and
    /// MariaDB keep no outcome of it.
    /// </summary>
    private async ValueTask<bool> IsReadyToCommitAloneAsync() => await Branch.IsReadyToEndAsync().ConfigureAwait(false)
        && !(Dialect.IsSilentWhileIdle && DriverTraits.SocketOf(Inner) is { SafeHandle.IsClosed: false } socket
            && socket.Poll(0, SelectMode.SelectRead));

    /// <summary>
    /// Notes the error of a prepare or a commit. Returns the reason to report instead, if the rollback is incomplete.
    /// </summary>
    private Refusal? AfterFailedEnd(Exception? error)
    {
        if (error is null)
        {
            return null;
        }

        Branch.NoteDemotion(error);
        return Branch.RefuseIfWritesKept();
    }

    private ValueTask MarkAsync() =>
        Database.Marks?.EnsureAsync(Database, Branch.Action?.AtManager.Standalone is null ? Branch.Name.Manager : null)
        ?? default;

    private async ValueTask<AloneEnd> LostAsync()
    {
        await Branch.ReleaseAsync(isClean: false).ConfigureAwait(false);
        return new AloneEnd(false, Of(LostBefore));
    }
}
