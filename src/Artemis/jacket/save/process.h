/* What belongs to the process as a whole: signals, timers, limits, folder, heap. */
#ifndef CCR_JACKET_PROCESS_H
#define CCR_JACKET_PROCESS_H

#include <stdbool.h>
#include <sys/resource.h>
#include <sys/time.h>
#include "cpu_time.h"
#include "wire.h"

struct kernel_action {
    uint64_t handler;
    uint64_t flags;
    uint64_t restorer;
    uint64_t mask;
};

/* SECTION_PROCESS. */
struct process_state {
    uint64_t brk;
    uint64_t start_brk;
    uint64_t generation;
    int64_t rseq_offset;
    uint32_t rseq_length;
    uint32_t main_slot;      /* which of SECTION_THREADS is the main thread */
    uint32_t pid;
    uint32_t is_first, in_group; /* as in the arena */
    uint32_t umask;
    uint32_t cwd;            /* in SECTION_STRINGS */
    uint32_t dumpable;
    uint64_t vdso_start, vdso_end;
    uint8_t vdso_hash[16];
    int32_t denies_new_code; /* PR_GET_MDWE, or -errno */
    uint32_t is_reaper;      /* of its descendants */
    int32_t parents_signal;  /* sent to it when its parent ends */
    uint32_t without_huge_pages;
    int32_t memory_score;    /* oom_score_adj */
    uint32_t barriers;       /* of membarrier: which it has registered for */
    int32_t locked_memory;   /* mlockall */
    uint32_t cwd_removed;    /* its removed_levels; cwd is its ancestor then */
    struct kernel_action actions[65];
    struct itimerval timers[3];
    struct rlimit limits[16];
    struct cpu_time cpu_time, children_cpu_time;
    uint32_t host_name;      /* in SECTION_STRINGS */
};

/* Asked before anybody is stopped, and again when all stand. */
bool process_may_be_saved(void);
bool process_save(void);
/* Umask, signal handlers, and what prctl has set. */
void process_restore(const struct process_state *state);
/* CPU time goes on from here too. */
void process_start_timers(const struct process_state *state);
/* Limits, PR_SET_DUMPABLE and PR_SET_MDWE. They come last, because they may forbid what a restart has to do. */
void process_restrict(const struct process_state *state);

#endif
