using Ccr.Protocol.Apdus;

namespace Ccr.Osi;

/// <summary>What <see cref="CcrMapping"/> says of an APDU.</summary>
internal enum ApduTurn
{
    InTurn,

    /// <summary>It belongs to a branch or a recovery exchange that has just ended.</summary>
    Late,

    OutOfTurn,
}

/// <summary>
/// The session service of each APDU, and the order of APDUs on the wire. The core has the full protocol tables, but
/// each lane sees only its own branches, and sees them later. So this class says whether an association is free.
/// </summary>
internal sealed class CcrMapping
{
    private const bool Superior = true, Subordinate = false; // only the initiator begins branches

    private Phase _phase;
    private RecoverApdu? _recovery;
    private bool _initiatorAnswers;

    private enum Phase
    {
        Idle,
        IdleAfterNoChange,
        Active,
        Ready,
        Committing,
        RollingBack,
        Recovering,
    }

    public bool IsIdle => _phase is Phase.Idle or Phase.IdleAfterNoChange;

    /// <summary>The CCR functional units that were agreed. None, if the association is not for branches.</summary>
    public CcrRequirements Units { get; set; }

    public static SpduKind ServiceOf(Apdu apdu) => apdu switch
    {
        BeginRi or CommitRi => SpduKind.MinorSyncPoint,
        BeginRc or CommitRc => SpduKind.MinorSyncAck,
        RollbackRi => SpduKind.Resynchronize,
        RollbackRc => SpduKind.ResynchronizeAck,
        _ => SpduKind.TypedData,
    };

    /// <summary>Takes an APDU that is sent or received.</summary>
    public ApduTurn Step(Apdu apdu, bool isFromInitiator)
    {
        if (!Units.HasFlag(apdu is NochangeRi or NochangeRc
            ? CcrRequirements.NochangeCompletion
            : CcrRequirements.StaticCommitment))
        {
            return ApduTurn.OutOfTurn;
        }

        if (apdu is RecoverApdu recover)
        {
            return StepRecovery(recover, isFromInitiator);
        }

        if (_phase == Phase.IdleAfterNoChange && isFromInitiator && apdu is PrepareRi or NochangeRi or RollbackRi)
        {
            return ApduTurn.Late;
        }

        Phase? next = (_phase, isFromInitiator, apdu) switch
        {
            (Phase.Idle or Phase.IdleAfterNoChange, Superior, BeginRi) => Phase.Active,
            (Phase.Active, Subordinate, BeginRc) => Phase.Active,
            (Phase.Active or Phase.Ready, Superior, PrepareRi) => _phase,
            (Phase.Active, Subordinate, ReadyRi) => Phase.Ready,
            (Phase.Ready, Superior, CommitRi) => Phase.Committing,
            (Phase.Committing, Subordinate, CommitRc) => Phase.Idle,
            (Phase.Active, _, RollbackRi) => Phase.RollingBack,
            (Phase.Ready or Phase.RollingBack, Superior, RollbackRi) => Phase.RollingBack,
            (Phase.RollingBack, _, RollbackRc) => Phase.Idle,
            (Phase.Active, Subordinate, NochangeRi { Confirmation: NochangeConfirmation.NotRequired }) =>
                Phase.IdleAfterNoChange,
            (Phase.Active, _, NochangeRi) => Phase.Active,
            (Phase.Active, _, NochangeRc) => Phase.Idle,
            _ => null,
        };
        _phase = next ?? _phase;
        return next is null ? ApduTurn.OutOfTurn : ApduTurn.InTurn;
    }

    /// <summary>An order to commit may answer the question "ready". The order then needs an answer itself.</summary>
    private ApduTurn StepRecovery(RecoverApdu apdu, bool isFromInitiator)
    {
        if (IsIdle && apdu is RecoverRi)
        {
            (_phase, _recovery, _initiatorAnswers) = (Phase.Recovering, apdu, !isFromInitiator);
        }
        else if (_phase != Phase.Recovering
            || !apdu.ActionSuffix.Equals(_recovery!.ActionSuffix) || !apdu.BranchSuffix.Equals(_recovery.BranchSuffix))
        {
            return apdu is RecoverRc ? ApduTurn.Late : ApduTurn.OutOfTurn;
        }
        else if (isFromInitiator != _initiatorAnswers)
        {
            return ApduTurn.OutOfTurn;
        }
        else if (apdu.State == RecoveryState.Commit)
        {
            _initiatorAnswers = !isFromInitiator;
        }
        else if (apdu is RecoverRc)
        {
            _phase = Phase.Idle;
        }

        return ApduTurn.InTurn;
    }
}
