/*
 * The one-phase commit of a transaction's only Server (SEM-5), for spin. The Server commits, rolls back, or ends with
 * damage. The manager and the connection fail at any time, and an operator may forget the damage.
 *
 *   Answer    LocalBranch.DecidedAlone, ActionCompletion.DecidedAlone
 *   Reconnect ServerReports.Take, ServerReports.KeepDamage
 *   Ask       KnownActions.Of
 *   forget    DamageHandler.Forget, EndedActions.KeepRecord
 *
 * mutant(n) is a seeded mistake, of one-phase-mutants.txt.
 */
#define FAULTS 3

mtype = { None, Committed, RolledBack, Mix, Hazard };

/* The Server: what really happened, and what it keeps until the manager says "forget". */
mtype truth = None, kept = None;
bool isOrdered = true, isAnswering, isConnected = true;

/* The manager's memory. The log has named the Server before the order left. */
bool isLive = true, isSilent, mayForget;
mtype ended = None;

/* The log: appended, and durable. */
mtype newDamage = None, damage = None;
bool newHorizon, horizon, hasCommitRecord;

bool isForgotten;
byte faults, seeded;

#define mutant(n) (seeded == n)
#define BROKEN(what) c_code { printf("BROKEN %s\n", what); }; assert(false)
#define IS_DAMAGE(outcome) (outcome == Mix || outcome == Hazard)
#define IS_FLUSHED (newDamage == None && !newHorizon)

inline Answer(outcome) {
  isLive = false;
  if
  :: IS_DAMAGE(outcome) && mutant(1) -> ended = RolledBack
  :: outcome == Hazard && mutant(2) -> ended = Mix; newDamage = Mix; mayForget = true
  :: outcome == Mix && !mutant(1) -> ended = Mix; newDamage = Mix; mayForget = true
  :: outcome == Hazard && !mutant(1) && !mutant(2) -> newHorizon = !mutant(3); newDamage = Hazard; mayForget = true
  :: !IS_DAMAGE(outcome) -> ended = outcome
  fi
}

inline Reconnect() {
  isConnected = true; isSilent = false;
  if
  :: kept == None && isLive -> Answer(RolledBack)
  :: kept == None && !isLive
  :: IS_DAMAGE(kept) && mutant(4) -> Answer(Committed)
  :: else -> Answer(kept)
  fi
}

inline Disconnect() { faults++; isConnected = false; isOrdered = false; isAnswering = false; mayForget = false }

/* The Client is told the outcome, or Hazard for "unknown". A question waits for the log. */
inline Tell(told) {
  if
  :: told == RolledBack && truth != RolledBack && truth != None -> BROKEN("I9: told rolled back, and it is not")
  :: (told == Committed || told == Mix) && truth != Committed && truth != Mix -> BROKEN("I9: told committed")
  :: told == Committed && truth == Mix && !isForgotten -> BROKEN("I9: told committed, without the damage")
  :: else
  fi
}

inline Ask() {
  if
  :: ended != None -> Tell(ended)
  :: ended == None && !isSilent && !horizon -> Tell(RolledBack)
  :: else
  fi
}

init {
  c_code { now.seeded = getenv("MUTANT") ? atoi(getenv("MUTANT")) : 0; };
end:
  do
  :: atomic {
       isOrdered -> isOrdered = false; isAnswering = true;
       if
       :: truth = Committed
       :: truth = RolledBack
       :: truth = Mix
       :: truth = Hazard
       fi;
       kept = truth
     }
  :: atomic { isAnswering -> isAnswering = false; Answer(truth) }
  :: atomic { !isConnected -> Reconnect() }
  :: atomic { /* the flush */
       !IS_FLUSHED -> damage = (newDamage == None -> damage : newDamage); horizon = horizon || newHorizon;
       newDamage = None; newHorizon = false
     }
  :: atomic { mayForget && (IS_FLUSHED || mutant(5)) -> mayForget = false; kept = None }
  :: atomic { !isLive && IS_FLUSHED -> Ask() }
  :: atomic { /* ccrctl forget */
       damage != None && IS_FLUSHED -> hasCommitRecord = (damage == Mix && !mutant(6)); damage = None;
       isForgotten = true
     }
  :: atomic { faults < FAULTS && isConnected -> Disconnect() }
  :: atomic { /* the manager restarts */
       faults < FAULTS -> Disconnect(); isLive = false; isSilent = true; newDamage = None; newHorizon = false;
       ended = (damage == Mix -> Mix : (hasCommitRecord -> Committed : None))
     }
  :: atomic {
       IS_DAMAGE(truth) && damage == None && !isForgotten && (kept == None || (isConnected && !isLive && IS_FLUSHED)) ->
       BROKEN("I10: the damage is not on record")
     }
  od
}
