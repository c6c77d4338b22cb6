/* Exec, memory, timers and IPC: the counterpart of hooks/exec.c, hooks/memory.c and hooks/timers.c. */
#define _GNU_SOURCE
#include <alloca.h>
#include <fcntl.h>
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>
#include "call.h"
#include "cpu_time.h"
#include "generated_code.h"
#include "keep.h"
#include "landlock.h"
#include "next_program.h"
#include "notes.h"
#include "pagemap.h"
#include "presence.h"
#include "reserved_signals.h"
#include "shared_with_traps.h"
#include "supervision.h"

enum { STACK_ROOM_BYTES = 8192 }; /* Go's signal stacks have 32 KiB */

/* given: the call's path, arguments and environment. */
static long execute_as(struct next_program *next, struct call *call, long *given)
{
    bool is_large = next->room > STACK_ROOM_BYTES; /* a mapping stays behind in the parent after a vfork */
    long room = is_large ? RAW(SYS_mmap, 0, next->room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
                         : (long)alloca(next->room);
    if (room < 0)
        return room;
    given[2] = (long)next_environment(next, (void *)room, (char *const *)given[2], jacket_is_first());
    long error = *next->stub ? RAW(SYS_execve, next->stub, given[1], given[2]) : perform(call);
    if (is_large)
        RAW(SYS_munmap, room, next->room);
    return error;
}

static long execute(struct call *call)
{
    bool is_at = call->number == SYS_execveat;
    long *given = call->argument + is_at;
    if (!given[0] || (!is_at && RAW(SYS_access, given[0], X_OK) != 0))
        return perform(call);
    struct next_program next;
    jacket_before_exec();
    bool is_permitted = next_program(&next, is_at ? (int)call->argument[0] : AT_FDCWD, (const char *)given[0],
                                     (char *const *)given[1], (char *const *)given[2], jacket_is_first());
    long error = is_permitted ? execute_as(&next, call, given) : -EPERM;
    next_program_end(&next);
    jacket_exec_failed();
    return error;
}

/* Any trap notices a fork. A static C library makes this call in the child, before the program continues. */
static long notice_fork(struct call *call)
{
    return perform(call);
}

/* A checkpoint could not find the area. Libraries do without it. */
static long hide_rseq(struct call *call)
{
    (void)call;
    return -ENOSYS;
}

/* As in numbered_calls.c. */
static long hide_keys(struct call *call)
{
    return jacket_is_on() ? -ENOSPC : perform(call);
}

static long give_advice(struct call *call)
{
    return advise_memory((void *)call->argument[0], (size_t)call->argument[1], (int)call->argument[2]);
}

static long give_process_advice(struct call *call)
{
    const long *a = call->argument;
    return advise_process((int)a[0], (const struct iovec *)a[1], (size_t)a[2], (int)a[3], (unsigned)a[4]);
}

static long protect_memory(struct call *call)
{
    const long *a = call->argument;
    generated_code_before_call((int)call->number, a[0], a[1], a[2], a[3]);
    return perform(call);
}

/* In a Go or static program only the filter can trap generated code. It covers the low addresses. */
static long map_memory(struct call *call)
{
    const long *a = call->argument;
    bool prefers_low = !a[0] && (a[2] & PROT_EXEC) && bypasses_library;
    long low = prefers_low ? RAW(SYS_mmap, 0, a[1], a[2], a[3] | MAP_32BIT, a[4], a[5]) : -1;
    return low >= 0 ? low : protect_memory(call);
}

static long lock_all(struct call *call)
{
    if (call->number == SYS_mlockall)
        return lock_all_memory((int)call->argument[0]);
    hooks_note_locked(0);
    return perform(call);
}

static long map_twice(struct call *call)
{
    long result = perform(call);
    hooks_note_unmarked();
    return result;
}

static long create_timer(struct call *call)
{
    return RAW(SYS_timer_create, cpu_clock_named((int)call->argument[0]), call->argument[1], call->argument[2]);
}

static long set_timer(struct call *call)
{
    long result = perform(call);
    if (result == 0)
        hooks_note_point((int)call->argument[0], call->argument[1] & TIMER_ABSTIME);
    return result;
}

static long use_system_v(struct call *call)
{
    hooks_note("a Go or static program has used System V IPC, which is tracked only through the shared C library");
    return perform(call);
}

/* A helper's own filter might kill it for the calls of these handlers. So from here on, its calls are not trapped. */
static long enter_sandbox(struct call *call)
{
    const long *a = call->argument;
    generated_code_before_call((int)call->number, a[0], a[1], a[2], a[3]);
    bool is_for_all = call->number == SYS_seccomp && (a[1] & SECCOMP_FILTER_FLAG_TSYNC);
    bool is_helper = jacket_is_on() && !COMMON->has_own_network && (!jacket_is_first() || COMMON->command_has_executed);
    if (!a[2] /* a test for support */ || !is_helper || !tracer_attach(is_for_all ? TRACE_PROCESS : TRACE_THREAD))
        return perform(call);
    keep_unseen();
    call->is_repeated = true;
    return call->number;
}

static long enter_landlock(struct call *call)
{
    landlock_note_call();
    return perform(call);
}

const struct rule process_rules[] = {
    TRAP(execve, execute), TRAP(execveat, execute), TRAP(set_robust_list, notice_fork), TRAP(rseq, hide_rseq),
    TRAP_IF(madvise, give_advice, IF_EQUAL, 2, MADV_REMOVE), TRAP_IF(madvise, give_advice, IF_EQUAL, 2, GUARD_INSTALL),
    TRAP(process_madvise, give_process_advice),
    TRAP_IF(mmap, map_memory, IF_ANY_BIT, 2, PROT_EXEC), TRAP_IF(mprotect, protect_memory, IF_ANY_BIT, 2, PROT_EXEC),
    TRAP_IF(pkey_mprotect, protect_memory, IF_ANY_BIT, 2, PROT_EXEC),
    TRAP(mlockall, lock_all), TRAP(munlockall, lock_all),
    TRAP_IF(mremap, map_twice, IF_EQUAL, 1, 0), TRAP_IF(mremap, map_twice, IF_ANY_BIT, 3, MREMAP_DONTUNMAP),
    TRAP(timer_create, create_timer), TRAP(timer_settime, set_timer), TRAP(pkey_alloc, hide_keys),
    TRAP_IF(seccomp, enter_sandbox, IF_EQUAL, 0, SECCOMP_SET_MODE_FILTER),
    TRAP_IF(prctl, enter_sandbox, IF_EQUAL, 0, PR_SET_SECCOMP), TRAP(landlock_restrict_self, enter_landlock),
    TRAP(shmget, use_system_v), TRAP(shmat, use_system_v), TRAP(semget, use_system_v), TRAP(semop, use_system_v),
    TRAP(semtimedop, use_system_v), TRAP(msgget, use_system_v), TRAP(msgsnd, use_system_v), TRAP(msgrcv, use_system_v),
    {0},
};
