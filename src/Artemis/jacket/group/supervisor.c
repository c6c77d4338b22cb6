/*
 * A seccomp filter cannot be removed, and that of traps/ would kill a Go or static descendant that has no jacket. So
 * such a descendant gets a tracer. The kernel shows each call to the tracer before the filter, and the filter looks at
 * the caller's address. The tracer changes that address for the duration of the call.
 */
#define _GNU_SOURCE
#include "supervisor.h"
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/ptrace.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/user.h>
#include <sys/wait.h>
#include "common.h"
#include "helper.h"
#include "names.h"
#include "note.h"
#include "reserved_signals.h"
#include "supervision.h"
#include "syscalls.h"

#define ADDRESS_MARK (1ull << 62) /* no real address has 01 as its top bits */
#define SET_REGISTER(thread, name, value) \
    RAW(SYS_ptrace, PTRACE_POKEUSR, thread, offsetof(struct user_regs_struct, name), value)

enum {
    CALL_STOP = SIGTRAP | 0x80,
    OPTIONS = PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACECLONE |
              PTRACE_O_TRACEEXEC | PTRACE_O_EXITKILL,
};

static int pending_signal(int status)
{
    return status >> 16 || WSTOPSIG(status) == CALL_STOP ? 0 : WSTOPSIG(status);
}

static void resume(long thread, int status)
{
    struct ptrace_syscall_info call = {0};
    RAW(SYS_ptrace, PTRACE_GET_SYSCALL_INFO, thread, sizeof call, &call);
    bool is_entry = call.op == PTRACE_SYSCALL_INFO_ENTRY && call.arch == AUDIT_ARCH_X86_64;
    int request = is_entry && call.entry.nr == SYS_close ? (int)call.entry.args[0] : 0;
    if (request == TRACER_QUERY || request == TRACER_DETACH)
        SET_REGISTER(thread, orig_rax, SYS_getpid);
    /* The next stop removes the mark. For a new child, that is its first stop. */
    else if (call.instruction_pointer >> 62 == 1 || (is_entry && filter_covers(call.instruction_pointer)))
        SET_REGISTER(thread, rip, call.instruction_pointer ^ ADDRESS_MARK);
    bool is_job_stop = status >> 16 == PTRACE_EVENT_STOP && WSTOPSIG(status) != SIGTRAP;
    RAW(SYS_ptrace, request == TRACER_DETACH ? PTRACE_DETACH : is_job_stop ? PTRACE_LISTEN : PTRACE_SYSCALL, thread, 0,
        pending_signal(status));
}

static bool is_named(uint32_t thread, const char *line)
{
    char path[48], name[32] = "";
    numbered_path(path, sizeof path, "/proc/", thread, "/comm");
    long file = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY, 0);
    RAW(SYS_read, file, name, sizeof name - 1);
    RAW(SYS_close, file);
    return text_equal(name, line);
}

static bool is_waiting(uint32_t thread)
{
    return is_named(thread, TRACE_THREAD "\n") || is_named(thread, TRACE_PROCESS "\n");
}

static bool seize(uint32_t thread)
{
    return RAW(SYS_ptrace, PTRACE_SEIZE, thread, 0, OPTIONS) == 0 && RAW(SYS_ptrace, PTRACE_INTERRUPT, thread) == 0;
}

static bool seize_sibling(uint32_t thread, void *unused)
{
    (void)unused;
    seize(thread);
    return true;
}

static bool seize_if_waiting(uint32_t thread, void *siblings)
{
    int status = 0;
    if (!is_waiting(thread) || !seize(thread) || RAW(SYS_wait4, thread, &status, __WALL, 0) < 0)
        return true;
    if (is_named(thread, TRACE_PROCESS "\n"))
        each_number_in(siblings, seize_sibling, 0);
    if (is_waiting(thread))
        resume(thread, status);
    else /* an earlier tracer has served it meanwhile */
        RAW(SYS_ptrace, PTRACE_DETACH, thread, 0, pending_signal(status));
    return true;
}

static bool search_process(uint32_t process, void *unused)
{
    (void)unused;
    char threads[48];
    numbered_path(threads, sizeof threads, "/proc/", process, "/task");
    each_number_in(threads, seize_if_waiting, threads);
    return true;
}

static void trace(int ready)
{
    RAW(SYS_prctl, PR_SET_NAME, "jacket-tracer");
    RAW(SYS_prctl, PR_SET_DUMPABLE, 0);
    each_number_in("/proc", search_process, 0);
    RAW(SYS_close, ready);
    int status = 0;
    for (long thread; (thread = RAW(SYS_wait4, -1, &status, __WALL, 0)) > 0;)
        if (WIFSTOPPED(status))
            resume(thread, status);
    RAW(SYS_exit_group, 0);
}

/*
 * It is a process of its own, because a container's filter may kill whoever calls ptrace. Without the capability it
 * could not attach to another user, and setuid programs would lose their privileges.
 */
static void start_tracer(void)
{
    int ready[2] = {-1, -1};
    char nothing;
    if (RAW(SYS_prctl, PR_CAPBSET_READ, CAP_SYS_PTRACE) != 1 || RAW(SYS_pipe2, ready, 0) != 0)
        return;
    if (RAW(SYS_clone, SIGCHLD) == 0)
        trace(ready[1]);
    RAW(SYS_close, ready[1]);
    RAW(SYS_read, ready[0], &nothing, 1);
    RAW(SYS_close, ready[0]);
}

static void supervise(uint64_t unused)
{
    (void)unused;
    uint64_t all = ~0ull;
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, 0, 8);
    RAW(SYS_close_range, 0, ~0u, 0);
    for (;;) {
        uint32_t requests = COMMON->requests;
        if (__atomic_exchange_n(&COMMON->reports_loss, 0, __ATOMIC_SEQ_CST))
            record_loss();
        if (__atomic_exchange_n(&COMMON->wants_tracer, 0, __ATOMIC_SEQ_CST))
            start_tracer();
        COMMON->requests_served = requests;
        common_wake(&COMMON->requests_served);
        common_wait(&COMMON->requests, requests, 0);
    }
}

void supervisor_start(void)
{
    enum { STACK_BYTES = 64 << 10 };
    static long thread;
    if (thread > 0)
        return;
    long stack = RAW(SYS_mmap, 0, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (stack > 0)
        thread = helper_start(CLONE_VM | CLONE_SIGHAND | CLONE_THREAD, (char *)stack + STACK_BYTES, supervise, 0, 0);
    COMMON->has_supervisor = thread > 0;
}
