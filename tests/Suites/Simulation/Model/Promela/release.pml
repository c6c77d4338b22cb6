/*
 * The release of responses at a door (docs/internals/adr/0038), for spin. Each checkpoint covers one more response. Its
 * content is the set of all responses that the program has produced on the way to it, a bit for each. No process has a
 * clock.
 *
 *   Primary   takes, sends and flushes checkpoints, releases responses, gives up waiting, continues alone, restarts
 *   Backup    agrees, flushes and acknowledges, takes over. It may be of release 53056bd, which ignores the commit log
 *   Fate      breaks the connection, cuts the power of one node or of all, and changes the backup's release. It
 *             also stops the primary's disk, for a while or for good, and puts the backup's disk back to a snapshot
 *
 * A transaction is one step for each node here, because ccr.pml has its details. The witness's register is durable.
 * A backup from a snapshot is assumed to reach the primary once before it claims. Nothing else shows its loss.
 * mutant(n) is a seeded mistake, of release-mutants.txt.
 */
#define CHECKPOINTS 5
#define FAULTS 5

mtype = { Nobody, ThePrimary, TheBackup, Idle, Direct, Transaction };

/* The newest durable checkpoint of each node, and what an old release would find on the backup. */
byte primaryNumber, primaryContent, backupNumber, backupContent, journalContent;
byte reserved;
bool backupAgreed, isBackupOld, isBehind;
mtype winner = Nobody;

/* Lost with the power. */
byte number, program, receivedNumber, receivedContent;
mtype phase = Idle;
bool isPrimaryUp = true, isAlone, isAgreed, isFlushed, isAcknowledged, isReceiving = true;

/* On their way. A checkpoint may arrive long after its sender has died. */
byte sentNumber, sentContent, acknowledged;

byte released, taken, faults, seeded;
bool hasTakenOver, isDiskDown, isFromSnapshot;

#define mutant(n) (seeded == n)
#define BROKEN(what) c_code { printf("BROKEN %s\n", what); }; assert(false)
#define RESUMABLE (isBackupOld -> journalContent : backupContent)

inline Resume(content) {
  if
  :: (released & ~content) != 0 -> BROKEN("UNDONE: the program resumes from before a released response")
  :: else
  fi
}

inline Take(kind) {
  number++; program = program | (1 << taken); taken++;
  phase = kind; isFlushed = false; isAcknowledged = false
}

inline Disconnect() {
  isAgreed = isAgreed && mutant(5); acknowledged = 0
}

inline PrimaryOff() {
  isPrimaryUp = false; phase = Idle; isAgreed = false; acknowledged = 0;
  number = 0; program = 0; isFlushed = false; isAcknowledged = false
}

inline BackupOff() {
  receivedNumber = 0; receivedContent = 0; sentNumber = 0; sentContent = 0; Disconnect()
}

proctype Primary() {
end:
  do
  :: d_step { /* a transaction journals its number first */
       isPrimaryUp && phase == Idle && taken < CHECKPOINTS && !isDiskDown ->
       Take(Transaction); isAgreed = false; reserved = (reserved < number -> number : reserved)
     }
  :: d_step {
       isPrimaryUp && phase == Idle && taken < CHECKPOINTS && (isAgreed || isAlone || mutant(4)) ->
       Take(Direct);
       reserved = (reserved < number && !mutant(7) -> number + 1 : reserved);
       if
       :: !isAlone -> sentNumber = number; sentContent = program
       :: else
       fi
     }
  :: d_step {
       phase != Idle && !isFlushed && !isDiskDown -> isFlushed = true; primaryNumber = number; primaryContent = program
     }
  :: d_step { phase != Idle && isDiskDown && mutant(13) -> isFlushed = true }
  :: d_step {
       phase == Direct && acknowledged != 0 -> isAcknowledged = acknowledged == number || mutant(11); acknowledged = 0
     }
  :: d_step {
       phase != Idle && (isFlushed || mutant(1)) && (isAcknowledged || isAlone || mutant(2)) ->
       released = released | program; phase = Idle
     }
  :: d_step { phase != Idle && faults < FAULTS -> faults++; phase = Idle; isAgreed = false } /* a timeout */
  :: d_step {
       isPrimaryUp && !isAlone && !isDiskDown && (winner != TheBackup || mutant(8)) ->
       winner = (mutant(8) -> winner : ThePrimary); isAlone = true
     }
  :: d_step { /* it may not have reached the witness, so the backup may have won */
       !isPrimaryUp && !isDiskDown ->
       isPrimaryUp = true; program = primaryContent; Resume(program);
       number = (reserved > primaryNumber -> reserved : primaryNumber)
     }
  od
}

proctype Backup() {
  byte resumed;
end:
  do
  :: d_step {
       isReceiving && phase == Transaction && !isAcknowledged && !isAlone ->
       if
       :: number <= backupNumber -> BROKEN("SEM21: a number is used twice")
       :: else
       fi;
       backupNumber = number; backupContent = program; journalContent = program; isAcknowledged = true;
       isBehind = false; isFromSnapshot = false; backupAgreed = !isBackupOld && !mutant(6); isAgreed = !isBackupOld
     }
  :: d_step {
       isReceiving && sentNumber != 0 && receivedNumber == 0 ->
       receivedNumber = sentNumber; receivedContent = sentContent; sentNumber = 0; sentContent = 0;
       acknowledged = (mutant(3) -> receivedNumber : acknowledged)
     }
  :: d_step {
       isReceiving && receivedNumber != 0 ->
       if
       :: receivedNumber > backupNumber || mutant(10) ->
          backupNumber = receivedNumber; backupContent = receivedContent; acknowledged = receivedNumber
       :: else
       fi;
       receivedNumber = 0; receivedContent = 0
     }
  :: d_step { /* a new connection names the last released checkpoint */
       isFromSnapshot && isPrimaryUp -> isFromSnapshot = false; isBehind = released != 0 && !mutant(14)
     }
  :: d_step { /* a primary that gives way only falls silent. The backup still acknowledges for a while */
       winner == Nobody && !isFromSnapshot && !isBehind -> winner = TheBackup
     }
  :: d_step {
       winner == TheBackup && !hasTakenOver ->
       hasTakenOver = true; isReceiving = mutant(9); resumed = RESUMABLE; Resume(resumed)
     }
  :: d_step {
       hasTakenOver && (released & ~resumed) != 0 -> BROKEN("SPLIT: the former primary releases what the new one lacks")
     }
  od
}

proctype Fate() {
end:
  do
  :: d_step { faults < FAULTS -> faults++; sentNumber = 0; sentContent = 0; Disconnect() }
  :: d_step { faults < FAULTS -> faults++; PrimaryOff() }
  :: d_step { faults < FAULTS -> faults++; BackupOff() }
  :: d_step { faults < FAULTS && !isDiskDown -> faults++; isDiskDown = true } /* dead, full or hanging */
  :: d_step { isDiskDown -> isDiskDown = false }
  :: d_step { /* a reboot takes longer than a response that was acknowledged needs to leave */
       faults < FAULTS && winner == Nobody && !(phase != Idle && isAcknowledged) ->
       faults++; BackupOff(); backupNumber = 0; backupContent = 0; journalContent = 0; backupAgreed = false;
       isFromSnapshot = true; isBehind = false
     }
  :: d_step { faults < FAULTS -> faults++; PrimaryOff(); BackupOff() }
  :: d_step { /* an orderly stop, or recovery, empties the log and withdraws the agreement */
       faults < FAULTS && !isBackupOld ->
       faults++; BackupOff(); journalContent = (mutant(12) -> journalContent : backupContent); backupAgreed = false
     }
  :: d_step { /* the old release does not start on a journal that has the agreement */
       faults < FAULTS && !backupAgreed -> faults++; BackupOff(); isBackupOld = !isBackupOld
     }
  od
}

init {
  atomic {
    c_code { now.seeded = getenv("MUTANT") ? atoi(getenv("MUTANT")) : 0; };
    if
    :: isBackupOld = true
    :: skip
    fi;
    run Primary(); run Backup(); run Fate()
  }
}
