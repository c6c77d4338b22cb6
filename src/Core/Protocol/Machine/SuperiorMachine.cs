namespace Ccr.Protocol.Machine;

/// <summary>States of a branch at its superior (ccr-standard.md 9).</summary>
internal enum SuperiorState
{
    /// <summary>Fresh: nothing sent yet.</summary>
    I0,

    /// <summary>Begun, active.</summary>
    SA,

    /// <summary>PREPARE sent.</summary>
    SP,

    /// <summary>READY got, undecided.</summary>
    SR,

    /// <summary>COMMIT sent.</summary>
    SC,

    /// <summary>ROLLBACK sent.</summary>
    SB,

    /// <summary>ROLLBACK got, not yet answered.</summary>
    SI,

    /// <summary>NOCHANGE(result-requested) got: the subordinate waits to be told the outcome.</summary>
    SN,

    /// <summary>NOCHANGE(result-requested) sent: the subordinate decides (one-phase).</summary>
    SO,

    /// <summary>Ended: no record.</summary>
    I,

    /// <summary>Association lost in SR, undecided.</summary>
    DR,

    /// <summary>Association lost, log-commit there.</summary>
    DC,

    /// <summary>RECOVER-RI(commit) sent.</summary>
    SV,
}

/// <summary>What can happen to a branch at its superior: own requests, arriving APDUs, losses.</summary>
internal enum SuperiorEvent
{
    /// <summary>BEGINreq: the subordinate is to take part.</summary>
    BeginReq,

    /// <summary>PREPAREreq: the action is to end, and the vote is asked for.</summary>
    PrepareReq,

    /// <summary>COMMITreq: the decision is commit, and it is on the disk.</summary>
    CommitReq,

    /// <summary>ROLLBACKreq: the decision is rollback.</summary>
    RollbackReq,

    /// <summary>ROLLBACKrsp: what the subordinate has rolled back is rolled back here too.</summary>
    RollbackRsp,

    /// <summary>ONE-PHASEreq: the subordinate is to decide. We never ask for it (SEM-5).</summary>
    OnePhaseReq,

    /// <summary>C-BEGIN-RC: the branch has begun.</summary>
    BeginRc,

    /// <summary>C-READY-RI: the subordinate promises to go either way.</summary>
    ReadyRi,

    /// <summary>C-ROLLBACK-RI: the subordinate refuses.</summary>
    RollbackRi,

    /// <summary>C-ROLLBACK-RC: the subordinate has rolled back.</summary>
    RollbackRc,

    /// <summary>C-COMMIT-RC: the subordinate has committed.</summary>
    CommitRc,

    /// <summary>C-NOCHANGE-RI (not-required): the subordinate has changed nothing, and has left.</summary>
    NochangeRiNotRequired,

    /// <summary>C-NOCHANGE-RI (result-requested): it has changed nothing, and waits for the outcome.</summary>
    NochangeRiResultRequested,

    /// <summary>C-NOCHANGE-RC (committed): the subordinate was to decide, and has committed.</summary>
    NochangeRcCommitted,

    /// <summary>C-NOCHANGE-RC (rolled-back): the subordinate was to decide, and has rolled back.</summary>
    NochangeRcRolledBack,

    /// <summary>C-NOCHANGE-RC (anything else): the subordinate was to decide, and names no outcome.</summary>
    NochangeRcOther,

    /// <summary>another APDU: one that no superior gets.</summary>
    OtherApdu,

    /// <summary>LOSS: the association is gone. Its connection broke, or one of both aborted it.</summary>
    Loss,

    /// <summary>RECOVER-UP: an association for the recovery is there.</summary>
    RecoverUp,

    /// <summary>C-RECOVER-RI (ready): the subordinate is in doubt, and asks.</summary>
    RecoverRiReady,

    /// <summary>C-RECOVER-RC (done): the subordinate has committed.</summary>
    RecoverRcDone,

    /// <summary>C-RECOVER-RC (retry-later): it cannot say yet.</summary>
    RecoverRcRetryLater,

    /// <summary>C-RECOVER-RC (anything else): no answer to an order.</summary>
    RecoverRcOther,

    /// <summary>RECOVERY-LOSS: the association of the recovery is gone.</summary>
    RecoveryLoss,
}

/// <summary>What the table tells the superior to do. APDUs are sent; "Ind" and "Cnf" go to the coordinator.</summary>
[Flags]
internal enum SuperiorAction
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Sends C-BEGIN-RI.</summary>
    BeginRi = 1,

    /// <summary>Sends C-PREPARE-RI.</summary>
    PrepareRi = 2,

    /// <summary>Sends C-COMMIT-RI.</summary>
    CommitRi = 4,

    /// <summary>Sends C-ROLLBACK-RI.</summary>
    RollbackRi = 8,

    /// <summary>Sends C-ROLLBACK-RC.</summary>
    RollbackRc = 16,

    /// <summary>Sends C-NOCHANGE-RI (result-requested).</summary>
    NochangeRi = 32,

    /// <summary>Sends C-NOCHANGE-RC (committed).</summary>
    NochangeRcCommitted = 64,

    /// <summary>Sends C-NOCHANGE-RC (rolled-back).</summary>
    NochangeRcRolledBack = 128,

    /// <summary>Sends C-RECOVER-RI (commit).</summary>
    RecoverRiCommit = 256,

    /// <summary>Sends C-RECOVER-RC (unknown).</summary>
    RecoverRcUnknown = 512,

    /// <summary>Sends C-RECOVER-RC (retry-later).</summary>
    RecoverRcRetryLater = 1024,

    /// <summary>Notes where the Servers have begun.</summary>
    IndBegun = 1 << 11,

    /// <summary>Counts a yes.</summary>
    IndReady = 1 << 12,

    /// <summary>Counts a yes without a second phase.</summary>
    IndNochange = 1 << 13,

    /// <summary>Rolls the whole action back.</summary>
    IndRolledBack = 1 << 14,

    /// <summary>Notes that the branch is rolled back.</summary>
    CnfRolledBack = 1 << 15,

    /// <summary>Notes that the branch is committed.</summary>
    CnfCommitted = 1 << 16,

    /// <summary>Reports that the outcome there cannot be known.</summary>
    IndHazard = 1 << 17,
}

/// <summary>
/// The CCR Protocol Machine of one branch at its superior. Nothing but a state and the table; whoever applies an
/// event carries out what the cell says. An arriving RECOVER for a branch that still looks alive is preceded by
/// Loss (ccr-standard.md 7), so that those cells are impossible.
/// </summary>
internal sealed class SuperiorMachine(SuperiorState state = SuperiorState.I0)
{
    private const string Rows = """
        event                     | I0           | SA                       | SP                       | SR             | SC               | SB                                         | SI             | clause
        BEGINreq                  | BEGIN-RI; SA | .                        | .                        | .              | .                | .                                          | .              | ccr-standard.md 9
        PREPAREreq                | .            | PREPARE-RI; SP           | .                        | .              | .                | .                                          | .              | ccr-standard.md 9
        COMMITreq                 | .            | .                        | .                        | COMMIT-RI; SC  | .                | .                                          | .              | ccr-standard.md 9, 4.5
        ROLLBACKreq               | I            | ROLLBACK-RI; SB          | ROLLBACK-RI; SB          | ROLLBACK-RI; SB | .               | .                                          | .              | ccr-standard.md 9
        ROLLBACKrsp               | .            | .                        | .                        | .              | .                | .                                          | ROLLBACK-RC; I | ccr-standard.md 9
        ONE-PHASEreq              | .            | NOCHANGE-RI; SO          | NOCHANGE-RI; SO          | .              | .                | .                                          | .              | ccr-standard.md 9 (no-change), SEM-5
        BEGIN-RC                  | -            | ind-begun; SA            | ind-begun; SP            | -              | -                | drop                                       | -              | ccr-standard.md 9
        READY-RI                  | -            | ind-ready; SR            | ind-ready; SR            | -              | -                | drop                                       | -              | ccr-standard.md 9, 8
        ROLLBACK-RI               | -            | ind-rolled-back; SI      | ind-rolled-back; SI      | -              | -                | drop                                       | -              | ccr-standard.md 9, 8
        ROLLBACK-RC               | -            | -                        | -                        | -              | -                | cnf-rolled-back; I                         | -              | ccr-standard.md 9
        COMMIT-RC                 | -            | -                        | -                        | -              | cnf-committed; I | -                                          | -              | ccr-standard.md 9
        NOCHANGE-RI(not-required) | -            | ind-nochange; I          | ind-nochange; I          | -              | -                | cnf-rolled-back; I                         | -              | ccr-standard.md 9 (no-change)
        NOCHANGE-RI(result-requested) | -        | ind-nochange; SN         | ind-nochange; SN         | -              | -                | drop                                       | -              | ccr-standard.md 8, 9 (no-change); SB: docs/internals/adr/0005
        NOCHANGE-RC(committed)    | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 9 (no-change)
        NOCHANGE-RC(rolled-back)  | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 9 (no-change)
        NOCHANGE-RC(other)        | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 9 (no-change)
        other-APDU                | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 8, 13
        LOSS                      | I            | ind-rolled-back; I       | ind-rolled-back; I       | DR             | DC               | cnf-rolled-back; I                         | I              | ccr-standard.md 9, 4.8
        RECOVER-UP                | .            | .                        | .                        | .              | .                | .                                          | .              | ccr-standard.md 9
        RECOVER-RI(ready)         | recover-rc(unknown); I | .              | .                        | .              | .                | .                                          | .              | ccr-standard.md 7
        RECOVER-RC(done)          | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 7
        RECOVER-RC(retry-later)   | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 7
        RECOVER-RC(other)         | -            | -                        | -                        | -              | -                | -                                          | -              | ccr-standard.md 7
        RECOVERY-LOSS             | .            | .                        | .                        | .              | .                | .                                          | .              | ccr-standard.md 9
        event                     | SN                          | SO                  | I                      | DR                         | DC                     | SV               | clause
        BEGINreq                  | .                           | .                   | .                      | .                          | .                      | .                | ccr-standard.md 9
        PREPAREreq                | .                           | .                   | .                      | .                          | .                      | .                | ccr-standard.md 9
        COMMITreq                 | nochange-rc(committed); I   | .                   | .                      | DC                         | .                      | .                | ccr-standard.md 9
        ROLLBACKreq               | nochange-rc(rolled-back); I | .                   | .                      | I                          | .                      | .                | ccr-standard.md 9
        ROLLBACKrsp               | .                           | .                   | .                      | .                          | .                      | .                | ccr-standard.md 9
        ONE-PHASEreq              | .                           | .                   | .                      | .                          | .                      | .                | ccr-standard.md 9 (no-change)
        BEGIN-RC                  | -                           | ind-begun; SO       | -                      | -                          | -                      | -                | ccr-standard.md 9
        READY-RI                  | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 9
        ROLLBACK-RI               | -                           | ind-rolled-back; SI | -                      | -                          | -                      | -                | ccr-standard.md 9
        ROLLBACK-RC               | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 9
        COMMIT-RC                 | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 9
        NOCHANGE-RI(not-required) | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 9 (no-change)
        NOCHANGE-RI(result-requested) | -                       | -                   | -                      | -                          | -                      | -                | ccr-standard.md 9 (no-change)
        NOCHANGE-RC(committed)    | -                           | cnf-committed; I    | -                      | -                          | -                      | -                | ccr-standard.md 9 (no-change)
        NOCHANGE-RC(rolled-back)  | -                           | cnf-rolled-back; I  | -                      | -                          | -                      | -                | ccr-standard.md 9 (no-change)
        NOCHANGE-RC(other)        | -                           | ind-hazard; I       | -                      | -                          | -                      | -                | ccr-standard.md 9 (no-change), 8
        other-APDU                | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 8, 13
        LOSS                      | I                           | ind-hazard; I       | .                      | .                          | .                      | .                | ccr-standard.md 9, SEM-5
        RECOVER-UP                | .                           | .                   | .                      | .                          | recover-ri(commit); SV | .                | ccr-standard.md 9
        RECOVER-RI(ready)         | .                           | .                   | recover-rc(unknown); I | recover-rc(retry-later); DR | recover-ri(commit); SV | drop            | ccr-standard.md 7, 8
        RECOVER-RC(done)          | -                           | -                   | drop                   | -                          | drop                   | cnf-committed; I | ccr-standard.md 7
        RECOVER-RC(retry-later)   | -                           | -                   | drop                   | -                          | drop                   | DC               | ccr-standard.md 7
        RECOVER-RC(other)         | -                           | -                   | -                      | -                          | -                      | -                | ccr-standard.md 7
        RECOVERY-LOSS             | .                           | .                   | .                      | .                          | .                      | DC               | ccr-standard.md 9
        """;

    private static readonly ProtocolTable<SuperiorState, SuperiorEvent, SuperiorAction> Table = new(Rows);

    /// <summary>Where the branch stands.</summary>
    public SuperiorState State { get; private set; } = state;

    /// <summary>Cells that say what to do and were never taken, as "EVENT in STATE": what a test did not see.</summary>
    internal static IEnumerable<string> NeverTaken => Table.NeverTaken();

    /// <summary>The cell for an event in a state.</summary>
    public static Cell<SuperiorState, SuperiorAction> CellOf(SuperiorState state, SuperiorEvent happening) =>
        Table[state, happening];

    /// <summary>Applies an event: the state changes as the returned cell says.</summary>
    public Cell<SuperiorState, SuperiorAction> Apply(SuperiorEvent happening)
    {
        Cell<SuperiorState, SuperiorAction> cell = Table.Take(State, happening);
        State = cell.Next;
        return cell;
    }
}
