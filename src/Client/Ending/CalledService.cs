using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;

namespace Ccr.Client.Ending;

/// <summary>
/// The only service of a transaction whose own database decides (ADR 0051). Each step goes through the manager, which
/// logs nothing.
/// </summary>
internal sealed class CalledService(AtomicAction action, long place)
{
    /// <summary>Who decides, once the service has voted.</summary>
    public DecidedBy By { get; private set; }

    /// <summary>Null if the service has changed nothing, or if the logs decide.</summary>
    public CallName? Call { get; private set; }

    private ManagerSession Session => action.AtManager.Session;

    /// <summary>Makes or withdraws the offer. Returns why the transaction has to be rolled back, or null.</summary>
    public async ValueTask<Refusal?> AskAsync(OfferStep step, CancellationToken cancellation)
    {
        try
        {
            SessionMessage answer = await action.AtManager
                .RequestEndAsync(new OfferDecision(Session.NextReference(), action.Id, step, place), cancellation)
                .ConfigureAwait(false);
            if (answer is OfferAnswered vote)
            {
                (By, Call) = (vote.By, vote.Call);
                return null;
            }

            RolledBack undone = answer as RolledBack ?? throw new SessionLostException("It sent no vote.");
            action.State.RolledBackUnasked(CcrOutcome.RolledBack(undone.Refusal, undone.Damages));
            return action.State.Outcome!.Refusal;
        }
        catch (SessionLostException e)
        {
            return ActionAtManager.BrokeBefore(e.Message);
        }
        catch (CcrRefusedException e)
        {
            return e.Refusal;
        }
        catch (OperationCanceledException)
        {
            return new Refusal(RefusalCode.Asked, "The commit was cancelled before the service had voted.");
        }
    }

    /// <summary>The database has committed. Nothing that fails here changes that outcome.</summary>
    public async ValueTask<CcrOutcome> CommitAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        TransClose close = new(Session.NextReference(), action.Id, answer)
        {
            ConfirmWaitMs = action.AtManager.ConfirmWaitMs,
        };
        DoneCommit? done = null;
        try
        {
            // A cancelled token must not keep the order from leaving.
            done = await action.AtManager.RequestEndAsync(close, CancellationToken.None).WaitAsync(cancellation)
                .ConfigureAwait(false) as DoneCommit;
        }
        catch (Exception e) when (e is SessionLostException or CcrRefusedException or OperationCanceledException)
        {
            // The service asks the database itself.
        }

        bool isConfirmed = Call is null || (done is { IsUnconfirmed: false } && answer == CloseAnswer.Done);
        if (!isConfirmed && action.Callbacks is { } callbacks)
        {
            callbacks.MayHaveUnconfirmed = true;
            callbacks.HasServiceEnded = async () => await HasEndedAsync().ConfigureAwait(false) == CallResult.Yes;
        }

        return CcrOutcome.Committed(done?.Damages ?? [], isUnconfirmed: !isConfirmed && answer == CloseAnswer.Done);
    }

    /// <summary>Asks any replica of the service whether its branch has ended.</summary>
    public async Task<CallResult> HasEndedAsync()
    {
        try
        {
            CallQuestion question = new(CallTopic.End, Call);
            (CallResult result, _, _, _) = (await action.Client.Questions.AskAsync<ReplicaAnswered, AskReplicas>(
                reference => new(reference, Call!.Service.Node, question), CancellationToken.None)
                .ConfigureAwait(false)).Answer;
            return result;
        }
        catch (Exception e) when (e is IOException or CcrException or ObjectDisposedException)
        {
            return CallResult.Unknown;
        }
    }

    /// <summary>The database's decision is unknown here, so the service has to ask for it.</summary>
    public void Leave()
    {
        Session.Send(new OfferDecision(0, action.Id, OfferStep.Leave));
        Session.Flush();
    }
}
