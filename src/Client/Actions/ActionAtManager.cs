using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// An atomic action as its manager knows it: what it was told, what it is asked for, and what it says unasked. An
/// action whose identifier was leased becomes known with the first message about it.
/// </summary>
internal sealed class ActionAtManager(
    AtomicAction action, ManagerSession session, LeaseBlock? lease, TimeSpan? timeout)
{
    private readonly long _openedAt = action.Client.Time.GetTimestamp();
    private readonly int _timeoutMs = timeout is { } t ? (int)Math.Clamp(t.TotalMilliseconds, 1, int.MaxValue) : 0;
    private long _endingReference;
    private int _isEnded;
    private string? _toProve;

    public ManagerSession Session => session;

    /// <summary>Set if the store was down when the action or a branch began. The log then never decides it.</summary>
    public string? WhyNoLog { get; set; }

    /// <summary>Set if the action has no manager either.</summary>
    public IStandaloneIdentity? Standalone { get; set; }

    /// <summary>False: the commit also waits until other nodes have flushed their forget records (SEM-2).</summary>
    public bool AcceptsVisible { get; set; } = true;

    /// <summary>How long after the decision the commit waits for its Servers. Null: without a limit (SEM-2).</summary>
    public int? ConfirmWaitMs { get; set; } = 30_000;

    /// <summary>What it hears of enlisted branches.</summary>
    public EnlistedReport Enlisted { get; } = new(session, action.Id, of: null, action);

    /// <summary>True once the action was extended to a Server.</summary>
    public bool IsExtended { get; private set; }

    /// <summary>True if the commit waits for a Server.</summary>
    public bool HasServers => IsExtended || action.BeganWithServers != 0;

    /// <summary>True while the manager was told nothing of the action: it then ends here.</summary>
    public bool IsUnknown => (lease is not null || Standalone is not null) && !IsExtended && Enlisted.IsEmpty;

    /// <summary>
    /// True if the action may have written messages. Their relay learns from the log when a service has committed.
    /// </summary>
    public bool HasMessages { get; set; }

    /// <summary>False if only the log can decide for the action's services, whatever its databases are.</summary>
    public bool MayOfferDecision => IsExtended && lease is not null && Enlisted.IsEmpty && WhyNoLog is null
        && !HasMessages && action.Client.Host?.SlotOwner == action.Manager;

    /// <summary>Why it is rolled back when the session broke before commitment was asked for; else null.</summary>
    public Refusal? WhyLost => session.IsLost && Standalone is null ? BrokeBefore(session.LostReason) : null;

    /// <summary>So long the action may stay open from now on; 0: as long as the manager lets it.</summary>
    public int TimeoutLeftMs => _timeoutMs == 0
        ? 0
        : (int)Math.Max(1, _timeoutMs - action.Client.Time.GetElapsedTime(_openedAt).TotalMilliseconds);

    /// <summary>The action needs the log. Null if it may use it.</summary>
    public Refusal? WhyLogCannotDecide()
    {
        if (WhyNoLog is null)
        {
            return null;
        }

        action.Client.Host!.MissedLog();
        return new Refusal(RefusalCode.RetryLater, $"{WhyNoLog} This transaction needs the log.");
    }

    /// <exception cref="CcrManagerLostException">The log store was down when the action began.</exception>
    public void RequireLog()
    {
        if (WhyLogCannotDecide() is { } why)
        {
            throw new CcrManagerLostException(why.Text);
        }
    }

    /// <summary>Before the first message about the action: the manager may speak of it from now on.</summary>
    public void StartTelling() => action.Client.Known(action);

    /// <summary>
    /// True when the manager has lately shown that it knows these databases: one of them may then decide without it.
    /// Else this action is to show it, by going through the manager.
    /// </summary>
    public bool HasProven(string databases)
    {
        if (action.Client.Proven.Has(databases))
        {
            return true;
        }

        _toProve = databases;
        return false;
    }

    /// <summary>Extends the action to a Server.</summary>
    /// <exception cref="CcrRefusedException">It was not begun there.</exception>
    /// <exception cref="CcrManagerLostException">The session broke: the action is rolled back.</exception>
    public async Task<ServerPlace> ExtendAsync(string server, CancellationToken cancellation)
    {
        // A rejected name must leave the action as it was.
        TransOpenSub message = new TransOpenSub(session.NextReference(), action.Id, Branch: null, server).Checked();
        action.ExcludeOnePhase(LogUse.OfServer(server));
        RequireLog();
        StartTelling();
        if (IsUnknown && _timeoutMs != 0)
        {
            session.Send(new Enlist(action.Id, null, TimeoutLeftMs, [])); // TransOpenSub has no room for the time
        }

        IsExtended = true;
        try
        {
            SessionMessage answer = await action.Client.RequestAsync(session, message, cancellation)
                .ConfigureAwait(false);
            return answer is TransOpenSubAck ack ? ack.Place : throw CcrClient.Unexpected(session, answer);
        }
        catch (SessionLostException e)
        {
            throw new CcrManagerLostException(BrokeBefore(e.Message).Text, e);
        }
    }

    /// <summary>Lets other nodes vote while the enlisted branches are prepared.</summary>
    public void AskForVotes()
    {
        if (IsExtended)
        {
            session.Send(new AskVotes(action.Id));
        }
    }

    /// <summary>
    /// Asks for commitment, once. If the session breaks after that was sent, only the outcome is asked for (SEM-15).
    /// </summary>
    /// <exception cref="CcrRefusedException">The manager would not take it; the action is still open.</exception>
    /// <exception cref="CcrOutcomeUnknownException">It may be committed or not.</exception>
    public async Task<CcrOutcome> CloseAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        if (action.State.RollbackOnly is { } refusal)
        {
            CcrOutcome undone = await RollbackAsync(cancellation).ConfigureAwait(false);
            return CcrOutcome.RolledBack(refusal, undone.Damages);
        }

        if (WhyLost is { } lost)
        {
            return CcrOutcome.RolledBack(lost); // TransClose is not sent
        }

        if (IsExtended)
        {
            action.Choice?.FellBack(action);
        }

        try
        {
            return await AskToCommitAsync(answer, cancellation).ConfigureAwait(false);
        }
        catch (SessionLostException)
        {
            return action.State.Outcome
                ?? await action.Client.AskUntilToldAsync(action.Id, session.Identity, cancellation)
                    .ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            throw new CcrOutcomeUnknownException(action.Id,
                $"The wait for the outcome of {action.Id} was cancelled after the commit had been requested.", e);
        }
        catch (CcrRefusedException e)
        {
            return await RefusedAsync(e, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Has the action rolled back everywhere, unless it is already.</summary>
    public async Task<CcrOutcome> RollbackAsync(CancellationToken cancellation)
    {
        CcrOutcome asked = CcrOutcome.RolledBack(action.Asked);
        CcrOutcome? known = action.State.Outcome;
        if (known is not null || session.IsLost)
        {
            return known ?? asked;
        }

        try
        {
            TransRollback message = new(session.NextReference(), action.Id)
            {
                Cause = action.State.RollbackOnly ?? action.State.FailedRequest,
            };
            SessionMessage said = await RequestEndAsync(message, cancellation).ConfigureAwait(false);
            return said is RolledBack done ? asked.With(done.Damages) : asked;
        }
        catch (Exception e) when (e is SessionLostException or CcrRefusedException)
        {
            return asked; // no TransClose was sent: without a session it is rolled back
        }
    }

    /// <summary>The user knows the outcome, and nothing is left to do here.</summary>
    public void Leave()
    {
        action.State.Telemetry?.End(null); // a known outcome has ended it before
        action.State.Watch?.End(null);
        action.Client.Ended(action.Id, isKnown: !IsUnknown);
        action.Client.Host?.Ended();
        ReturnLease();
    }

    /// <summary>This process is done with the identifier, whether it knows the outcome or not.</summary>
    public void ReturnLease()
    {
        if (Interlocked.Exchange(ref _isEnded, 1) == 0)
        {
            lease?.GiveBack();
            Standalone?.End(action.Id, Enlisted.HasUnsaid);
        }
    }

    /// <summary>It rolled the action back unasked, on the receiving thread.</summary>
    public void OnRolledBack(RolledBack message)
    {
        long reference = Volatile.Read(ref _endingReference);
        if (reference == 0 || !session.TryAnswer(reference, message))
        {
            action.State.RolledBackUnasked(CcrOutcome.RolledBack(message.Refusal, message.Damages));
        }
    }

    /// <summary>A session broke: an action that is not closing is rolled back by the manager (SEM-9).</summary>
    public void OnLost(ManagerSession lost, string reason)
    {
        if (lost == session)
        {
            action.State.SessionLost(CcrOutcome.RolledBack(BrokeBefore(reason)));
        }
    }

    /// <summary>Sends a request that the manager's notice of a rollback also answers.</summary>
    public Task<SessionMessage> RequestEndAsync<TRequest>(TRequest request, CancellationToken cancellation)
        where TRequest : SessionMessage, IReferenceMessage
    {
        Volatile.Write(ref _endingReference, request.Reference);
        return action.Client.RequestAsync(session, request, cancellation);
    }

    public static Refusal BrokeBefore(string reason) => new(
        RefusalCode.AssociationLost,
        "The connection to the manager was lost before the commit was requested, so the transaction is rolled back. "
        + $"{reason}");

    private async Task<CcrOutcome> AskToCommitAsync(CloseAnswer answer, CancellationToken cancellation)
    {
        action.State.Telemetry?.IsDecidedByManager();
        TransClose message = new(session.NextReference(), action.Id, answer)
        {
            AcceptsVisible = AcceptsVisible && HasServers,
            ConfirmWaitMs = ConfirmWaitMs,
        };
        SessionMessage said = await RequestEndAsync(message, cancellation).ConfigureAwait(false);
        switch (said)
        {
            case DoneCommit done:
                if (_toProve is not null)
                {
                    action.Client.Proven.Add(_toProve);
                }

                return CcrOutcome.Committed(done.Damages, isUnconfirmed: done.IsUnconfirmed);
            case RolledBack undone:
                // What it was told first says why; an answer to an Enlist that crossed it only says that it is over.
                return CcrOutcome.RolledBack(action.State.Outcome?.Refusal ?? undone.Refusal, undone.Damages);
            default:
                throw new SessionLostException(CcrClient.Unexpected(session, said).Message);
        }
    }

    /// <summary>TransClose was refused: what that says about the outcome (SEM-1).</summary>
    private async Task<CcrOutcome> RefusedAsync(CcrRefusedException e, CancellationToken cancellation)
    {
        switch (e.Refusal.Code)
        {
            case RefusalCode.UnknownAction:
                return action.State.Outcome ?? CcrOutcome.RolledBack(e.Refusal); // no record: final
            case RefusalCode.OutcomeForgotten:
                throw new CcrOutcomeUnknownException(action.Id, e.Refusal.Text, e);
            case RefusalCode.WrongState or RefusalCode.NotPermitted or RefusalCode.ProtocolError
                or RefusalCode.Limit or RefusalCode.LogFull:
                Volatile.Write(ref _endingReference, 0);
                action.State.Reopen();
                throw e;
            default:
                return await action.Client.AskUntilToldAsync(action.Id, session.Identity, cancellation)
                    .ConfigureAwait(false);
        }
    }
}
