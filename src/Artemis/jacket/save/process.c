/* What belongs to the process as a whole, read from the kernel and given back to it. */
#define _GNU_SOURCE
#include "process.h"
#include <fcntl.h>
#include <linux/membarrier.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/utsname.h>
#include "arena.h"
#include "ccr_guard.h"
#include "common.h"
#include "landlock.h"
#include "notes.h"
#include "outside.h"
#include "posix_timers.h"
#include "removed_folders.h"
#include "signals.h"
#include "spare.h"
#include "process_table.h"
#include "syscalls.h"
#include "text.h"
#include "threads.h"

/* Signal 0 is sent to nobody. It finds every process of the namespace, zombies too, but this one and process 1. */
static bool is_alone(void)
{
    return (!COMMON->sysv_count && !COMMON->needs_cut && RAW(SYS_kill, -1, 0) == -ESRCH) ||
           fail(FAILURE_NOT_ALONE, "The program has several processes, or state that only a group checkpoint can "
                                   "save.");
}

/* What hooks have seen and the kernel does not tell. */
static bool hooks_allow(void)
{
    const char *why = hooks_unsupported();
    return !why || fail_with(FAILURE_UNSUPPORTED, "A checkpoint is not possible: ", why, ".");
}

#define KEYS 15 /* of x86-64, but for that of all memory */

/*
 * Nobody tells which keys a program has: it has none if all are free. Pages behind one may not be read in a handler,
 * and no restart could give them the same key. Memory that may only be executed takes a key as well.
 */
static bool has_no_keys(void)
{
    if (!ARENA->has_protection_keys)
        return true;
    long keys[KEYS];
    unsigned count = 0;
    while (count < KEYS && (keys[count] = RAW(SYS_pkey_alloc, 0, 0)) >= 0)
        count++;
    for (unsigned i = 0; i < count; i++)
        RAW(SYS_pkey_free, keys[i]);
    if (count == 0 && keys[0] != -ENOSPC)
        return true; /* a filter denies the call, to the program too */
    return count == KEYS || fail(FAILURE_UNSUPPORTED, "The program has protection keys (pkey_alloc), or memory that "
                                                      "may only be executed, which cannot be saved.");
}

bool process_may_be_saved(void)
{
    return (ARENA->in_group || is_alone()) && hooks_allow() && has_no_keys() && ccr_guard_may_be_saved();
}

/*
 * A timer of setitimer may have sent its signal after those that wait were saved. One of real time stands as long as
 * its signal waits, whatever its interval is, and goes on when that is taken.
 */
static void save_interval(int timer, struct itimerval *setting)
{
    static const int signals[] = {[ITIMER_REAL] = SIGALRM, [ITIMER_VIRTUAL] = SIGVTALRM, [ITIMER_PROF] = SIGPROF};
    RAW(SYS_getitimer, timer, setting);
    if (setting->it_value.tv_sec || setting->it_value.tv_usec)
        return;
    setting->it_value = setting->it_interval;
    siginfo_t sent = {.si_signo = signals[timer], .si_code = SI_KERNEL};
    signals_add_missed(SENT_TO_PROCESS, &sent);
}

#define MEMORY_SCORE "/proc/self/oom_score_adj"
#define SET_MDWE 65 /* PR_SET_MDWE and PR_GET_MDWE of Linux 6.3 */
#define GET_MDWE 66
#define MEMBARRIER_TELL (1 << 9) /* MEMBARRIER_CMD_GET_REGISTRATIONS */

static int32_t read_score(void)
{
    if (read_whole(MEMORY_SCORE) <= 0)
        return 0;
    const char *at = (const char *)table(SCRATCH_TEXT)->data;
    int sign = *at == '-' ? -1 : 1;
    at += *at == '-';
    return (int32_t)read_number(&at, 10) * sign;
}

static void write_score(int32_t score)
{
    char text[16];
    struct writer writer = write_to(text, sizeof text);
    write_text(&writer, score < 0 ? "-" : "");
    write_number(&writer, (uint64_t)(score < 0 ? -score : score), 10);
    long fd = RAW(SYS_openat, AT_FDCWD, MEMORY_SCORE, O_WRONLY | O_CLOEXEC, 0);
    if (fd < 0)
        return;
    RAW(SYS_write, fd, text, writer.at - text);
    RAW(SYS_close, fd);
}

/*
 * What the process has registered for. Before Linux 6.3 nobody tells, but a command works only after the one that
 * registers for it, which is the next bit; the first one works always.
 */
static uint32_t read_barriers(void)
{
    long told = RAW(SYS_membarrier, MEMBARRIER_TELL, 0, 0);
    if (told >= 0)
        return (uint32_t)told;
    uint32_t registered = MEMBARRIER_CMD_REGISTER_GLOBAL_EXPEDITED;
    for (uint32_t command = MEMBARRIER_CMD_PRIVATE_EXPEDITED; command <= MEMBARRIER_CMD_PRIVATE_EXPEDITED_RSEQ;
         command <<= 2)
        if (RAW(SYS_membarrier, command, 0, 0) == 0)
            registered |= command << 1;
    return registered;
}

static void register_barriers(uint32_t barriers)
{
    for (uint32_t command = 1; command && command <= barriers; command <<= 1)
        if (barriers & command)
            RAW(SYS_membarrier, command, 0, 0);
}

static void settings_save(struct process_state *state)
{
    state->denies_new_code = (int32_t)RAW(SYS_prctl, GET_MDWE, 0, 0, 0, 0);
    state->without_huge_pages = (uint32_t)RAW(SYS_prctl, PR_GET_THP_DISABLE, 0, 0, 0, 0);
    RAW(SYS_prctl, PR_GET_CHILD_SUBREAPER, &state->is_reaper, 0, 0, 0);
    RAW(SYS_prctl, PR_GET_PDEATHSIG, &state->parents_signal, 0, 0, 0);
    state->memory_score = read_score();
    state->barriers = read_barriers();
    state->locked_memory = hooks_locked();
}

static void settings_restore(const struct process_state *state)
{
    if (state->without_huge_pages)
        RAW(SYS_prctl, PR_SET_THP_DISABLE, 1, 0, 0, 0);
    RAW(SYS_prctl, PR_SET_CHILD_SUBREAPER, state->is_reaper, 0, 0, 0);
    RAW(SYS_prctl, PR_SET_PDEATHSIG, state->parents_signal, 0, 0, 0);
    if (read_score() != state->memory_score)
        write_score(state->memory_score);
    register_barriers(state->barriers);
    ccr_guard_restored();
    process_enter();
    outside_restored();
    landlock_restored();
    if (state->locked_memory & MCL_FUTURE) /* each existing region has its own attribute */
        RAW(SYS_mlockall, state->locked_memory & ~MCL_CURRENT);
}

static bool cwd_save(struct process_state *state)
{
    char cwd[4096];
    long length = RAW(SYS_getcwd, cwd, sizeof cwd);
    if (length >= 0) {
        state->cwd = string_add(cwd);
        return true;
    }
    long here = RAW(SYS_openat, AT_FDCWD, "/proc/self/cwd", O_PATH | O_CLOEXEC, 0);
    state->cwd_removed = removed_levels(here, &state->cwd);
    RAW(SYS_close, here);
    return state->cwd_removed ||
           fail_number(FAILURE_SYSTEM, "The program's working directory has no name: error ", -length, ".");
}

bool process_save(void)
{
    if (!process_may_be_saved())
        return false;
    table_clear(SECTION_PROCESS);
    struct process_state *state = table_add(SECTION_PROCESS, sizeof *state);
    state->brk = (uint64_t)RAW(SYS_brk, 0);
    state->start_brk = ARENA->start_brk;
    state->generation = ARENA->generation;
    state->pid = (uint32_t)RAW(SYS_getpid);
    state->is_first = ARENA->is_first;
    state->in_group = ARENA->in_group;
    state->rseq_length = ARENA->rseq_length;
    state->rseq_offset = ARENA->rseq_offset;
    state->umask = (uint32_t)RAW(SYS_umask, 0);
    RAW(SYS_umask, state->umask);
    state->dumpable = (uint32_t)RAW(SYS_prctl, PR_GET_DUMPABLE, 0, 0, 0, 0);
    settings_save(state);
    if (!cwd_save(state))
        return false;
    struct utsname system = {0};
    RAW(SYS_uname, &system);
    state->host_name = string_add(system.nodename);
    copy_octets(state->vdso_hash, ARENA->vdso_hash, sizeof state->vdso_hash);
    state->vdso_start = ARENA->vdso_start;
    state->vdso_end = ARENA->vdso_end;
    for (int signal = 1; signal <= 64; signal++)
        RAW(SYS_rt_sigaction, signal, 0, &state->actions[signal], 8);
    signals_save_of_process((uint32_t)RAW(SYS_gettid));
    for (int timer = 0; timer < 3; timer++)
        save_interval(timer, &state->timers[timer]);
    for (int limit = 0; limit < 16; limit++)
        RAW(SYS_prlimit64, 0, limit, 0, &state->limits[limit]);
    state->limits[RLIMIT_NOFILE].rlim_cur = ARENA->descriptor_limit;
    const struct thread *threads = TABLE_AT(SECTION_THREADS, struct thread);
    for (uint32_t i = 0; i < TABLE_COUNT_OF(SECTION_THREADS, struct thread); i++)
        if (threads[i].tid == state->pid)
            state->main_slot = i;
    cpu_time_save(RUSAGE_SELF, &state->cpu_time);
    cpu_time_save(RUSAGE_CHILDREN, &state->children_cpu_time);
    return posix_timers_save();
}

void process_restore(const struct process_state *state)
{
    for (int limit = 0; limit < 16; limit++) { /* priorities, locked memory, threads and timers count against them */
        struct rlimit now;
        RAW(SYS_prlimit64, 0, limit, 0, &now);
        now.rlim_cur = now.rlim_max;
        RAW(SYS_prlimit64, 0, limit, &now, 0);
    }
    RAW(SYS_umask, state->umask);
    settings_restore(state);
    for (int signal = 1; signal <= 64; signal++)
        if (signal != SIGKILL && signal != SIGSTOP)
            RAW(SYS_rt_sigaction, signal, &state->actions[signal], 0, 8);
}

void process_restrict(const struct process_state *state)
{
    for (int limit = 0; limit < 16; limit++) {
        struct rlimit now, saved = state->limits[limit];
        RAW(SYS_prlimit64, 0, limit, 0, &now);
        now.rlim_max = saved.rlim_max < now.rlim_max ? saved.rlim_max : now.rlim_max;
        now.rlim_cur = saved.rlim_cur < now.rlim_max ? saved.rlim_cur : now.rlim_max;
        RAW(SYS_prlimit64, 0, limit, &now, 0);
    }
    if (state->dumpable <= 1)
        RAW(SYS_prctl, PR_SET_DUMPABLE, state->dumpable, 0, 0, 0);
    if (state->denies_new_code > 0)
        RAW(SYS_prctl, SET_MDWE, state->denies_new_code, 0, 0, 0);
}

void process_start_timers(const struct process_state *state)
{
    cpu_time_restore(RUSAGE_SELF, &state->cpu_time);
    cpu_time_restore(RUSAGE_CHILDREN, &state->children_cpu_time);
    for (int timer = 0; timer < 3; timer++)
        if (state->timers[timer].it_value.tv_sec || state->timers[timer].it_value.tv_usec)
            RAW(SYS_setitimer, timer, &state->timers[timer], 0);
    posix_timers_restore();
}
