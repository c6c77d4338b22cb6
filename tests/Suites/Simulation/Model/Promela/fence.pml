/*
 * The fence of a log in a shared store (docs/internals/adr/0021), for spin. A transaction has two prepared branches,
 * and the owner of a slot writes its commit record. No process has a clock: each may pause anywhere, and be taken over
 * at any time.
 *
 *   Owner     writes the record, repeats the write when no reply comes, and ends the branches as it learns the outcome
 *   Store     carries out a write that is on its way, also much later; the reply may be lost
 *   Replica   (two) reads the slot's row, takes it over, reads the log, and ends the branches as the log says
 *   Failover  the owner dies, and the store is replaced by a copy that lacks the record
 *
 * The write either updates the slot's row, or only locks it and fills a reserved batch. The row does not show the latter.
 *
 * mutant(n) is a seeded mistake, of fence-mutants.txt.
 */
#define WRITES 3

mtype = { None, Prepared, Committed, RolledBack, Written, Rejected };

/* The slot's row, and its log. Mark 0 is the owner's. */
byte mark, beat, epoch;
bool record;
bool found;  /* the first takeover has noted that the log had the record */
bool isCopy; /* the store's origin is not the one in the row */

mtype tx[2] = Prepared, reply = None, told = None;
byte underWay, seeded;
bool dead, fills, given[3];

#define mutant(n) (seeded == n)
#define SOME(how) (tx[0] == how || tx[1] == how)
#define BROKEN(what) c_code { printf("BROKEN %s\n", what); }; assert(false)

inline Check() {
  if
  :: SOME(Committed) && SOME(RolledBack) -> BROKEN("I1: one branch is committed and another rolled back")
  :: told == Committed && SOME(RolledBack) -> BROKEN("I9: committed was said of what is rolled back")
  :: told == RolledBack && SOME(Committed) -> BROKEN("I9: rolled back was said of what is committed")
  :: else
  fi
}

inline End(d, how) {
  if
  :: tx[d] == Prepared -> tx[d] = how
  :: else
  fi;
  Check()
}

proctype Owner() {
  byte sent = 1;
  underWay++;
end_waiting:
  do
  :: atomic { !dead && reply == Written -> told = Committed; Check() }; break
  :: !dead && reply == Rejected && fills && sent > 1 && !mutant(9) -> goto in_doubt
  :: atomic { !dead && reply == Rejected && fills && (sent == 1 || mutant(9)) -> told = RolledBack; Check() }; break
  :: atomic { !dead && reply == Rejected && !fills ->
       told = (found && !mutant(5) -> Committed : RolledBack); Check() }; break
  :: atomic { !dead && reply == None && sent < WRITES -> sent++; underWay++ }
  :: atomic { !dead && reply == None && mutant(4) -> told = RolledBack; Check() }; break
  od;
end_first:
  atomic { !dead -> End(0, told) };
end_second:
  atomic { !dead -> End(1, told) };
in_doubt:
  skip
}

proctype Store() {
end:
  do
  :: atomic {
       underWay > 0 && !isCopy && !mutant(2) -> underWay--;
       if
       :: mark == 0 || mutant(1) -> record = true; beat = beat + !fills; if :: reply = Written :: skip fi
       :: else -> if :: reply = Rejected :: skip fi
       fi
     }
  :: atomic { underWay > 0 && !isCopy && mutant(2) && mark == 0 -> underWay-- };
     atomic { record = true; beat++; reply = Written }
  od
}

proctype Replica() {
  byte seenMark, seenBeat, seenEpoch;
  bool seenRecord, commits;
end_copy:
  atomic {
    !isCopy || mutant(7) -> seenMark = mark; seenBeat = beat; seenEpoch = epoch; seenRecord = record;
    commits = record
  };
end_late:
  atomic {
    (mark == seenMark && (beat == seenBeat || mutant(3) || mutant(6)) || mutant(8) && mark != 0) &&
    (!isCopy || mutant(7)) ->
    found = (seenMark == 0 -> (mutant(3) -> record : seenRecord) : found);
    mark = _pid; beat++; epoch = seenEpoch + 1;
    if
    :: given[epoch] -> BROKEN("SEM6: two owners have the same epoch")
    :: else -> given[epoch] = true
    fi
  };
  commits = (mutant(3) -> commits : record);
  atomic { End(1, (commits -> Committed : RolledBack)) };
  atomic { End(0, (commits -> Committed : RolledBack)) }
}

proctype Failover() {
end:
  atomic { mark == 0 -> dead = true; isCopy = true; record = false }
}

init {
  atomic {
    c_code { now.seeded = getenv("MUTANT") ? atoi(getenv("MUTANT")) : 0; };
    if :: fills = true :: skip fi;
    run Owner(); run Store(); run Replica(); run Replica(); run Failover()
  }
}
