/* The processes of a group with their parents, process groups and sessions. */
#ifndef CCR_JACKET_TREE_H
#define CCR_JACKET_TREE_H

#include "conversation.h"
#include "process.h"

#define SECTION_TREE SECTION_THREADS /* in the head of process 1 */
#define ANY_SESSION UINT32_MAX

enum life {
    LIFE_RUNS,
    LIFE_ZOMBIE,
    LIFE_GONE, /* its process group or session is left: it lives again for as long as it takes to found that */
};

/* Ids are those of the namespace; 0 is the launcher's process group and session. */
struct relative {
    uint32_t pid, parent, process_group, session;
    uint32_t born_in; /* the session that its parent has to be in when it is made */
    uint32_t life;
    uint32_t status;  /* of a zombie, as wait tells it */
    uint32_t has_terminal; /* it has that of its session */
    int32_t master;        /* a session's leader: process 1's descriptor of its terminal, or 0 */
    uint32_t foreground;   /* and the process group in the foreground there */
    uint32_t is_stopped, untold_signal; /* as in struct held */
};

/* SECTION_PROCESS of process 1. */
struct group_state {
    struct process_state process; /* only its folder counts */
    int32_t first, status;        /* as in struct group_call */
    char last_pid[16];            /* the id that was given last */
};

#define LAST_PID_FILE "/proc/sys/kernel/ns_last_pid"

/* Refuses unless all that run stand, and a restart could make the same tree. */
bool tree_save(const struct standing_member *members, uint64_t count, uint32_t first);
/* When the descriptors are saved: which session has which of their terminals. */
bool tree_save_terminals(void);

/* Makes the processes of the plan; each that runs executes its program. */
void tree_make(void);
/* Waits until all have reached a stage; and lets them go beyond it. */
void tree_await(unsigned stage);
void tree_pass(unsigned stage);

#endif
