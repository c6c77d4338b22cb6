/*
 * A database decides for the others (docs/internals/adr/0012), for spin: an action has a branch in A1 and one in A2,
 * which are prepared, and a transaction in B whose COMMIT, with a row that names the action, is the decision.
 *
 * Who acts, and what of the ADR it is:
 *   Application   "Decision": PREPARE at A1 and A2, then the row and COMMIT at B in one go, then it ends the others.
 *                 It may stop anywhere for any time, as everybody here
 *   Database      does what it is told, later too, when the application has died: what is under way still arrives.
 *                 When a connection ends, it rolls back what is open there
 *   Decision      the same for B's row and COMMIT. The action's name is the row's key: there is one at most
 *   Manager       "Recovery": leaves live work alone, fences at B, reads the row, ends the branch. It keeps nothing.
 *                 There is one for each branch, and with LEFTOVER what one that crashed had still under way
 *   Sweep         "Forgetting": reads B's clock, scans A1 and A2, deletes the row; and deletes a fence
 *   Fate          an application that dies, connections that break, databases and managers that start again
 *   Rest          faults have ended, and nothing can happen any more: no branch may be in doubt
 *
 * Nothing comes back to where it was, so that every history ends in Rest. mutant(n) is a seeded mistake, of
 * deciding-mutants.txt; 12 and 14 are what the ADR leaves open.
 */
#ifndef FAULTS
#define FAULTS 2 /* in all: the application dies, a connection of it breaks, a database or the manager starts again */
#endif
#ifndef SWEEPS
#define SWEEPS 1
#endif

#define A1 0
#define A2 1
#define B 2

mtype = { None, Open, Inserted, Prepared, Committed, RolledBack }; /* a transaction; Inserted: with its row, open */
mtype = { Prepare, InsertRow, Commit }; /* orders under way; Committed, RolledBack: end what is prepared like this */
mtype = { Done, Refused };              /* answers under way */
mtype = { Up, Cut, Closed };            /* a connection; Cut: the application's end is gone, the database's is not */

mtype tx[3] = Open, order[3] = None, answer[3] = None, link[3] = Up;
mtype row = None;  /* the row that everybody sees; RolledBack is a fence */
mtype told = None; /* what the application said became of the action */
bool dead, ended;  /* the application */
bool live = true;  /* the manager knows the application's session */
byte faults, seeded;

#define mutant(n) (seeded == n)
#define SOME(how) (tx[A1] == how || tx[A2] == how || tx[B] == how)
#define LOST(d) (answer[d] == None && link[d] != Up)
#define HEARD(d) (answer[d] != None || link[d] != Up)
#define BROKEN(what) c_code { printf("BROKEN %s\n", what); }; assert(false)

inline Invariants() {
  if
  :: SOME(Committed) && SOME(RolledBack) -> BROKEN("I1: one branch is committed and another rolled back")
  :: told == Committed && SOME(RolledBack) -> BROKEN("I9: committed was said of what is rolled back")
  :: told == RolledBack && SOME(Committed) -> BROKEN("I9: rolled back was said of what is committed")
  :: else
  fi
}

inline End(d, how) {
  if
  :: how == Prepared -> printf("database %d has prepared\n", d)
  :: how == Committed -> printf("database %d has committed\n", d)
  :: how == RolledBack -> printf("database %d has rolled back\n", d)
  fi;
  tx[d] = how;
  Invariants()
}

inline EndPrepared(d, how) {
  if
  :: tx[d] == Prepared -> End(d, how)
  :: else /* somebody else was quicker */
  fi
}

inline Answer(d, what) {
  order[d] = None;
  if
  :: link[d] == Up -> answer[d] = what
  :: else
  fi
}

inline Close(d) {
  printf("database %d: the connection has ended\n", d);
  order[d] = None;
  link[d] = Closed;
  if
  :: tx[d] == Open || tx[d] == Inserted -> End(d, RolledBack)
  :: else
  fi
}

proctype Database(byte d) {
end:
  do
  :: d_step { order[d] == Prepare -> End(d, Prepared); Answer(d, Done) }
  :: d_step { order[d] == Prepare -> End(d, RolledBack); Answer(d, Refused) }
  :: d_step { order[d] == Committed || order[d] == RolledBack -> EndPrepared(d, order[d]); Answer(d, Done) }
  :: d_step { link[d] == Cut -> Close(d) }
  :: d_step { faults > 0 && link[d] != Closed -> faults--; answer[d] = None; Close(d) }
  od
}

proctype Decision() {
end:
  do
  :: d_step {
       order[B] == InsertRow && row == None ->
       printf("the row is inserted\n");
       order[B] = Commit;
       if
       :: mutant(4)
       :: mutant(16) -> row = Committed
       :: else -> tx[B] = Inserted
       fi
     }
  :: d_step { order[B] == InsertRow && row != None -> End(B, RolledBack); Answer(B, Refused) }
  :: d_step {
       order[B] == Commit ->
       if
       :: tx[B] == Inserted -> row = Committed
       :: else
       fi;
       End(B, Committed);
       Answer(B, Done)
     }
  :: d_step { order[B] == Commit -> End(B, RolledBack); Answer(B, Refused) } /* a constraint that is looked at last */
  od
}

inline Send(d, what) {
  answer[d] = None;
  if
  :: link[d] == Up -> order[d] = what
  :: else
  fi
}

inline HangUp(d) {
  answer[d] = None;
  if
  :: link[d] == Closed
  :: link[d] != Closed && (order[d] != None || tx[d] == Open || tx[d] == Inserted) -> link[d] = Cut
  :: else -> link[d] = Closed /* nothing can come of it any more */
  fi
}

/* Who inserts first takes the key; who finds an open transaction that has, waits for its end. */
inline Fence() {
  atomic {
    tx[B] != Inserted || mutant(1) || mutant(2) ->
    if
    :: row == None && !mutant(1) -> printf("a fence is inserted\n"); row = RolledBack
    :: else
    fi
  }
}

/* The others' ends are ordered, and the manager is told that it may see to them. No answer is waited for, and an order
   may be lost here without a fault: that is more than can happen to an application that waits. */
inline Leave(how) {
  if
  :: how != None ->
     printf("the application says what became of the action\n");
     told = how;
     Invariants();
     Send(A1, how); Send(A2, how)
  :: else /* it says "in doubt" */
  fi;
  live = live && mutant(15);
  HangUp(A1); HangUp(A2); HangUp(B);
  ended = true
}

proctype Application() {
  mtype how = None;
  {
    d_step { Send(A1, Prepare); Send(A2, Prepare) };
    if
    :: d_step { answer[A1] == Done && (answer[A2] == Done || mutant(3)) -> Send(B, InsertRow) };
       if
       :: answer[B] == Done -> how = Committed
       :: answer[B] == Refused -> how = (mutant(10) -> Committed : RolledBack)
       :: LOST(B) && mutant(9) -> how = RolledBack
       :: LOST(B) && !mutant(9)
       :: LOST(B) && !mutant(9) ->
          Fence();
          if
          :: row == Committed -> how = Committed
          :: row != Committed ->
             /* A fence may have come after the row was swept. Where a branch is still prepared, it was not. */
             d_step { how = (tx[A1] == Prepared || mutant(14) -> RolledBack : None); EndPrepared(A1, RolledBack) };
             d_step { how = (tx[A2] == Prepared -> RolledBack : how); EndPrepared(A2, RolledBack) }
          fi
       fi
    :: answer[A1] == Refused || LOST(A1) || answer[A2] == Refused || LOST(A2) -> how = RolledBack
    fi;
    d_step { HEARD(A1) && HEARD(A2) -> Leave(how) }
  } unless { dead }
}

#define FOUND(d) (tx[d] == Prepared && (!live || mutant(8)))

proctype Manager(byte d) {
  mtype how = None;
end:
  do
  :: FOUND(d) ->
     if
     :: mutant(8) || mutant(11) -> how = RolledBack
     :: mutant(17) && row != None -> how = Committed
     :: else -> Fence(); how = (row == Committed -> Committed : RolledBack)
     fi;
     d_step { EndPrepared(d, how); how = None }
  od
}

/* The row is older than the clock's reading. 6: that comes after the scan; 12: its transaction began before it. */
#define OLDER (row == Committed || tx[B] == Inserted || (tx[B] == Open && (mutant(6) || mutant(12))))

proctype Sweep(byte sweeps) {
  bool seen;
end:
  do
  :: d_step { sweeps > 0 && OLDER -> sweeps-- };
     seen = tx[A1] == Prepared && !mutant(5);
     seen = seen || (tx[A2] == Prepared && !mutant(5) && !mutant(13));
     d_step {
       if
       :: row == Committed && !seen -> printf("the row is swept\n"); row = None
       :: else
       fi;
       seen = false
     }
  :: d_step { row == RolledBack && (link[B] == Closed || mutant(7)) -> printf("the fence is swept\n"); row = None }
  od
}

proctype Fate() {
end:
  do
  :: d_step {
       faults > 0 && !ended ->
       printf("the application dies\n");
       faults--;
       dead = true; ended = true; live = false;
       HangUp(A1); HangUp(A2); HangUp(B)
     }
  :: d_step { faults > 0 && live -> printf("the manager starts again\n"); faults--; live = false }
  :: d_step { faults > 0 && link[A1] == Up -> faults--; HangUp(A1) }
  :: d_step { faults > 0 && link[A2] == Up -> faults--; HangUp(A2) }
  :: d_step { faults > 0 && link[B] == Up -> faults--; HangUp(B) }
  od
}

proctype Rest() {
end:
  timeout ->
  if
  :: SOME(Prepared) -> BROKEN("V1: a branch is left in doubt")
  :: SOME(Open) || SOME(Inserted) || !ended -> BROKEN("V1: somebody waits for ever")
  :: else
  fi
}

init {
  atomic {
    c_code { now.seeded = getenv("MUTANT") ? atoi(getenv("MUTANT")) : 0; };
    select(faults : 0 .. FAULTS); /* of each number: a fault that may still come would hide that nothing else can */
    run Database(A1); run Database(A2); run Database(B); run Decision();
    run Application(); run Manager(A1); run Manager(A2); run Sweep(SWEEPS); run Fate(); run Rest();
#ifdef LEFTOVER
    run Manager(A1)
#endif
  }
}
