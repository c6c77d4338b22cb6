/*
 * Transactions without the log store (docs/internals/adr/0031), for spin. A transaction has branches in two databases,
 * and a third one decides. It is either Logged, under the identity of a slot, or Standalone. deciding.pml has the
 * details of connections and open inserts; here a decision and a fence are one step each.
 *
 *   Owner       lists the databases, prepares, decides, and ends the branches. It may pause or die anywhere
 *   Recovery    a new replica, with or without the store. It may take a living owner for a dead one
 *   Clone       a new replica that has a copy of the decider, and the original's other databases
 *   Sweep       a new replica that deletes decisions. It may lack the second database, or have a copy of it
 *   Released    a replica of 53056bd. It takes the slot over, recovers it, and deletes its decisions
 *   Fate        copies the decider, fails over to that copy, and starts the store
 *
 * mutant(n) is a seeded mistake of standalone-mutants.txt.
 */
mtype = { None, Open, Prepared, Committed, RolledBack, Logged, Standalone };

mtype form, tx[2] = Open;
mtype own = None;              /* the transaction in the decider */
mtype row = None;              /* RolledBack is a fence */
mtype copiedRow = None;
mtype told = None;
bool listed[2], copiedList[2]; /* the list of databases, which is in the decider */
bool isCopied, hasFailedOver;  /* names and lists have the origin from before the failover */
bool isStoreUp, isFenced, isLogged, isDecided, isDead;
byte seeded;

#define mutant(n) (seeded == n)
#define SOME(how) (tx[0] == how || tx[1] == how)
#define BROKEN(what) c_code { printf("BROKEN %s\n", what); }; assert(false)

inline Invariants() {
  if
  :: isDecided && SOME(RolledBack) -> BROKEN("I1: a branch of a committed transaction is rolled back")
  :: !isDecided && SOME(Committed) -> BROKEN("I1: a branch is committed without a decision")
  :: isDecided && told == RolledBack -> BROKEN("I9: rolled back was said of what is committed")
  :: else
  fi
}

inline End(d, how) {
  if
  :: how != None && (tx[d] == Prepared || (tx[d] == Open && how == RolledBack)) -> tx[d] = how; Invariants()
  :: else
  fi
}

/* StandaloneDecisions.SettleAsync. Only the decider that the name means gets a fence. */
inline Settle(answer, ignoresOrigin) {
  d_step {
    if
    :: row == Committed -> answer = Committed
    :: row != Committed && (!hasFailedOver || ignoresOrigin) ->
       row = (mutant(3) -> row : RolledBack);
       answer = RolledBack
    :: else -> answer = None
    fi
  }
}

inline Delete() {
  if
  :: row == Committed && SOME(Prepared) -> BROKEN("KEPT: a decision is deleted while a branch needs it")
  :: row == Committed && !SOME(Prepared) -> row = None
  :: else
  fi
}

proctype Owner() {
  mtype how = None;
  {
    listed[0] = form == Standalone;
    listed[1] = form == Standalone && !mutant(9);
    own = Open; /* possibly on the new server, with an origin that was read on the old one */
    d_step { tx[0] = (tx[0] == Open -> Prepared : tx[0]) };
    d_step { tx[1] = (tx[1] == Open -> Prepared : tx[1]) };
    if
    :: d_step {
         if
         :: own == Open && row == None -> own = Committed; row = Committed; isDecided = true; Invariants()
         :: else -> own = RolledBack
         fi
       };
       listed[1] = listed[1] || (form == Standalone && mutant(9));
       if
       :: how = own
       :: Settle(how, mutant(5)); /* the response is lost */
          how = (how == RolledBack && !SOME(Prepared) -> None : how)
       fi
    :: own = RolledBack; Settle(how, mutant(5)) /* the request is lost */
    :: /* a service has joined, or the row is denied */
       if
       :: d_step {
            (form == Logged || mutant(2)) && isStoreUp && !isFenced ->
            isLogged = true; isDecided = true; how = Committed; Invariants()
          }
       :: how = RolledBack
       fi
    fi;
    d_step { told = how; Invariants() };
    if
    :: d_step { End(0, how) }
    :: skip /* left to recovery */
    fi;
    d_step { End(1, how); how = None }
  } unless { isDead }
}

proctype Recovery(byte d) {
  mtype how = None;
end:
  do
  :: tx[d] == Prepared && (form == Standalone || mutant(1)) && (isStoreUp || !mutant(13)) &&
     (!hasFailedOver || row == Committed || mutant(4)) ->
     Settle(how, mutant(4));
     d_step { End(d, how); how = None }
  od
}

proctype Clone() {
end:
  if
  :: d_step { isCopied && form == Standalone && tx[1] == Prepared && copiedRow != Committed && mutant(6) ->
       End(1, RolledBack)
     }
  :: d_step { isCopied && form == Standalone && tx[1] == Prepared && copiedRow == Committed && mutant(7) ->
       BROKEN("COPY: a clone ends a branch of its original")
     }
  fi
}

/* StandaloneCleanup. It reads the clock first, so the row is older than the list and the scans. */
proctype Sweep(bool hasSecond; bool hasCopyOfSecond) {
  bool first, second, seen;
end:
  if
  :: form == Standalone && (row == Committed || mutant(14)) ->
     d_step {
       first = listed[0] && (!hasFailedOver || mutant(11));
       second = listed[1] && (!hasFailedOver || mutant(11))
     };
     if
     :: (first || (second && mutant(12))) && (!second || hasSecond || mutant(8) || (hasCopyOfSecond && mutant(10))) ->
        seen = first && tx[0] == Prepared;
        seen = seen || (second && hasSecond && tx[1] == Prepared);
        d_step {
          if
          :: !seen -> Delete()
          :: else
          fi;
          first = false; second = false; seen = false
        }
     :: else
     fi
  fi
}

/* A list may be deleted at any time, also under a living owner. */
proctype ListSweep() {
  bool first, second;
  d_step { first = listed[0]; second = listed[1] };
  d_step { listed[0] = listed[0] && !first; listed[1] = listed[1] && !second; first = false; second = false }
}

/* It cannot parse a standalone name, so it neither ends such a branch nor keeps a decision for it. */
proctype Released() {
  mtype how = None;
end:
  isStoreUp -> isFenced = true;
endRecovery:
  do
  :: form == Logged && SOME(Prepared) ->
     if
     :: isLogged -> how = Committed
     :: else -> Settle(how, true)
     fi;
     d_step { End(0, how) };
     d_step { End(1, how); how = None }
  :: d_step { row == Committed && ((form == Logged && !SOME(Prepared)) || (form == Standalone && mutant(15))) ->
       Delete()
     }
  od
}

proctype Fate(bool copies; bool failsOver; bool starts; bool kills) {
end:
  do
  :: d_step {
       copies && !isCopied ->
       isCopied = true; copiedRow = row; copiedList[0] = listed[0]; copiedList[1] = listed[1]
     }
  :: d_step {
       failsOver && isCopied && !hasFailedOver ->
       hasFailedOver = true; row = copiedRow; listed[0] = copiedList[0]; listed[1] = copiedList[1];
       own = (own == Open -> RolledBack : own)
     }
  :: d_step { starts && !isStoreUp -> isStoreUp = true }
  :: d_step { kills && !isDead -> isDead = true; End(0, (tx[0] == Open -> RolledBack : None));
       End(1, (tx[1] == Open -> RolledBack : None))
     }
  od
}

/* A logged branch may wait for the store. A standalone one waits only for a person, if its decider has no proof. */
proctype Rest() {
end:
  timeout ->
  if
  :: SOME(Prepared) && (form == Logged -> isStoreUp : !hasFailedOver || row == Committed) ->
     BROKEN("V1: a branch is left in doubt")
  :: else
  fi
}

inline Either(choice) {
  if
  :: choice = false
  :: choice = true
  fi
}

init {
  bool failsOver, starts, kills, hasSecond;
  atomic {
    c_code { now.seeded = getenv("MUTANT") ? atoi(getenv("MUTANT")) : 0; };
    if
    :: form = Logged /* fence.pml has the old copies of a store */
    :: form = Standalone; Either(failsOver); Either(hasSecond)
    fi;
    Either(starts); Either(kills);
    starts = starts && !failsOver; /* a standalone transaction reads nothing from the store, so this saves states */
    run Owner(); run Recovery(0); run Recovery(1); run Clone(); run Sweep(hasSecond, !hasSecond); run ListSweep();
    run Released(); run Fate(form == Standalone, failsOver, starts, kills); run Rest()
  }
}
