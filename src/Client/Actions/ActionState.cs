using Ccr.Client.Watching;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Client;

/// <summary>
/// How far an atomic action has come, and what is known here of its outcome. All parts of an action share its lock.
/// </summary>
internal sealed class ActionState(AtomicActionId id)
{
    private Stage _stage;
    private int _requests;
    private Refusal? _rollbackOnly;
    private volatile Refusal? _effectOutside;
    private CcrOutcome? _outcome;
    private CancellationTokenSource? _undone;
    private JoinedRuns? _runs;

    private enum Stage
    {
        Open,
        Closing,
        Ended,
    }

    public Lock Lock { get; } = new();

    /// <summary>Null while nobody listens.</summary>
    public ActionTelemetry? Telemetry { get; set; }

    /// <summary>Null unless the client has a journal.</summary>
    public TransactionWatch? Watch { get; set; }

    /// <summary>The token of RunAsync. It never ends a commit, only the long wait for a lost outcome.</summary>
    public CancellationToken Caller { get; set; }

    /// <summary>False once the commit or the rollback was requested.</summary>
    public bool IsOpen => _stage == Stage.Open;

    /// <summary>The calls of RunAsync that have joined it after CcrAmbient.Enter.</summary>
    public JoinedRuns Runs => JoinedRuns.In(ref _runs);

    /// <summary>How it ended, as soon as that is known.</summary>
    public CcrOutcome? Outcome
    {
        get
        {
            lock (Lock)
            {
                return _outcome;
            }
        }
    }

    /// <summary>Why it can only be rolled back, as far as that was seen here.</summary>
    public Refusal? RollbackOnly
    {
        get
        {
            lock (Lock)
            {
                return _rollbackOnly;
            }
        }
    }

    /// <summary>Why it can only end rolled back, or is so already.</summary>
    public Refusal? RolledBackBecause
    {
        get
        {
            lock (Lock)
            {
                return _outcome?.Refusal ?? _rollbackOnly;
            }
        }
    }

    /// <summary>Why a Server has rejected the latest request. A rollback reports it to the manager.</summary>
    public Refusal? FailedRequest { get; set; }

    /// <summary>Set if a request may have taken effect outside the transaction. It outranks other reasons.</summary>
    public Refusal? EffectOutside => _effectOutside;

    /// <summary>What the work has done that a retry would repeat. It does not prevent the commit.</summary>
    public OutsideEffect Effect { get; } = new();

    /// <summary>Cancelled when the action is rolled back: nobody needs an answer of its Servers any more.</summary>
    public CancellationToken Undone
    {
        get
        {
            lock (Lock)
            {
                _undone ??= new CancellationTokenSource();
                if (_outcome is { IsCommitted: false })
                {
                    _undone.Cancel(); // nobody has its token yet, or it is cancelled already
                }

                return _undone.Token;
            }
        }
    }

    /// <summary>Under the lock: whoever adds something to the action holds it until that is done.</summary>
    /// <exception cref="CcrRefusedException">The action is rolled back already, or can only be.</exception>
    /// <exception cref="InvalidOperationException">The action is closed.</exception>
    public void ThrowUnlessOpen()
    {
        if ((_outcome?.Refusal ?? _rollbackOnly) is Refusal refusal)
        {
            throw new CcrRefusedException(refusal);
        }

        if (_stage != Stage.Open)
        {
            throw new InvalidOperationException($"Transaction {id} is closed: begin a new one for this request.");
        }
    }

    /// <summary>A request is on its way.</summary>
    public void BeginRequest()
    {
        lock (Lock)
        {
            ThrowUnlessOpen();
            _requests++;
            FailedRequest = null;
        }
    }

    /// <summary>It was answered; or not, and what it did is unknown.</summary>
    public void EndRequest(Refusal? unknown)
    {
        lock (Lock)
        {
            _requests--;
            CanOnlyRollBack(unknown);
        }
    }

    /// <summary>From now on it cannot be committed any more; null changes nothing.</summary>
    public void CanOnlyRollBack(Refusal? why)
    {
        lock (Lock)
        {
            _rollbackOnly ??= why;
            NoteEffectOutside(why);
        }
    }

    /// <summary>The same, unless the commit or the rollback has begun.</summary>
    public bool TryMarkRollbackOnly(Refusal why)
    {
        lock (Lock)
        {
            _rollbackOnly ??= _stage == Stage.Open ? why : null;
            return _stage == Stage.Open;
        }
    }

    /// <inheritdoc cref="JoinedRuns.Close(ref JoinedRuns?)"/>
    public JoinedRuns? CloseRuns() => JoinedRuns.Close(ref _runs);

    /// <summary>The commit is requested; the outcome when it is known already.</summary>
    /// <exception cref="InvalidOperationException">Requests are outstanding, or it was closed before.</exception>
    public CcrOutcome? StartClosing()
    {
        lock (Lock)
        {
            if (_requests > 0)
            {
                _runs = null; // the transaction stays open
                throw new InvalidOperationException(
                    $"{_requests} requests of {id} are still in progress: await them before you commit.");
            }

            if (_outcome is { IsCommitted: false })
            {
                _stage = Stage.Ended;
                return _outcome;
            }

            if (_stage != Stage.Open)
            {
                throw new InvalidOperationException($"Transaction {id} is already closed.");
            }

            Telemetry?.Closing();
            Watch?.IsCommitting = true;
            _stage = Stage.Closing;
            return null;
        }
    }

    /// <summary>The rollback is asked for; the outcome when it is over already.</summary>
    /// <exception cref="InvalidOperationException">It is committed, or TransClose was called.</exception>
    public CcrOutcome? StartRollback()
    {
        lock (Lock)
        {
            if (_outcome is { IsCommitted: true } || (_outcome is not null && _stage == Stage.Ended))
            {
                return !_outcome.IsCommitted ? _outcome : throw new InvalidOperationException(
                    $"Transaction {id} is committed and cannot be rolled back.");
            }

            if (_stage != Stage.Open)
            {
                throw new InvalidOperationException($"The commit of {id} was already requested: it cannot be rolled "
                    + "back now.");
            }

            _stage = Stage.Closing;
            return null;
        }
    }

    /// <summary>False when it was closed or rolled back before, so that there is nothing to give up.</summary>
    public bool TryGiveUp()
    {
        lock (Lock)
        {
            if (_stage != Stage.Open)
            {
                return false;
            }

            _stage = Stage.Closing;
            return true;
        }
    }

    /// <summary>The manager would not take TransClose: nothing has happened.</summary>
    public void Reopen()
    {
        lock (Lock)
        {
            (_stage, _runs) = (Stage.Open, null);
            Watch?.IsCommitting = false;
        }
    }

    /// <summary>The user is told the outcome.</summary>
    public CcrOutcome End(CcrOutcome outcome)
    {
        Refusal? earlier;
        lock (Lock)
        {
            earlier = _outcome?.Refusal ?? _rollbackOnly;
            _outcome = outcome;
            NoteEffectOutside(outcome.Refusal);
            outcome = _outcome;
            _stage = Stage.Ended;
            TellUndone(outcome);
        }

        FailureReason? failure = Watch?.End(outcome, earlier);
        Telemetry?.End(outcome, failure);
        return outcome;
    }

    /// <summary>The manager rolled it back unasked; the user learns it from the next call.</summary>
    public void RolledBackUnasked(CcrOutcome outcome)
    {
        lock (Lock)
        {
            if (_stage != Stage.Ended)
            {
                _outcome ??= outcome;
                NoteEffectOutside(outcome.Refusal);
                TellUndone(outcome);
            }
        }
    }

    /// <summary>The session broke. Once closing, the action asks what became of it.</summary>
    public void SessionLost(CcrOutcome outcome)
    {
        lock (Lock)
        {
            if (_stage == Stage.Open)
            {
                _outcome ??= outcome;
                NoteEffectOutside(outcome.Refusal);
                TellUndone(outcome);
            }
        }
    }

    /// <summary>A transient reason must not hide an effect outside the transaction. Call it under the lock.</summary>
    private void NoteEffectOutside(Refusal? why)
    {
        _effectOutside ??= why is { Code: RefusalCode.EffectOutside } ? why : null;
        if (_effectOutside is { } outside && _outcome is not { IsCommitted: true })
        {
            _rollbackOnly = outside;
            _outcome = _outcome is null ? null : CcrOutcome.RolledBack(outside, _outcome.Damages, _outcome.WasAskedFor);
        }
    }

    /// <summary>Those who wait are told on other threads.</summary>
    private void TellUndone(CcrOutcome outcome)
    {
        if (!outcome.IsCommitted)
        {
            _ = _undone?.CancelAsync();
        }
    }
}
