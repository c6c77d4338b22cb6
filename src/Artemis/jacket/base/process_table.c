#define _GNU_SOURCE
#include "process_table.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <ucontext.h>
#include "common.h"
#include "presence.h"
#include "syscalls.h"
#include "write_log.h"

#define PROCESSES ((struct process_table *)(table(SCRATCH_COMMON)->data + PROCESS_TABLE_OFFSET))
_Static_assert(WRITE_LOG_OFFSET + sizeof(struct write_log) <= PROCESS_TABLE_OFFSET, "the write log is too large");
_Static_assert(sizeof(struct process_table) <= 1U << 17U, "the table is larger than its place");

/* Of this process. It is part of its checkpoints, unlike the table. */
static struct own_facts {
    uint32_t pid, role;
    uint64_t from_group;
    bool has_entered;
} facts;

static struct own_facts *own(void)
{
    if (facts.pid != ARENA_OWNER) /* they are its parent's */
        facts = (struct own_facts){.pid = ARENA_OWNER};
    return &facts;
}

static uint64_t bit_of(int number)
{
    return 1ULL << (unsigned)(number - 1);
}

static bool is_request_to_end(int number)
{
    return number == SIGTERM || number == SIGINT || number == SIGQUIT;
}

static uint32_t entry_count(void)
{
    uint32_t count = PROCESSES->count;
    return count < PROCESSES_MAX ? count : PROCESSES_MAX;
}

static struct process_entry *entry_of(uint32_t pid)
{
    for (uint32_t i = 0; i < entry_count(); i++)
        if (PROCESSES->entries[i].pid == pid)
            return &PROCESSES->entries[i];
    return 0;
}

/* The server has read the entries of ended processes when it paused the others. */
static struct process_entry *claim_entry(uint32_t pid)
{
    for (uint32_t i = 0; i < entry_count(); i++) {
        struct process_entry *entry = &PROCESSES->entries[i];
        uint32_t before = entry->pid;
        if (before && RAW(SYS_kill, before, 0) == -ESRCH && __sync_bool_compare_and_swap(&entry->pid, before, pid))
            return entry;
    }
    uint32_t next = entry_count() < PROCESSES_MAX ? __sync_fetch_and_add(&PROCESSES->count, 1) : PROCESSES_MAX;
    return next < PROCESSES_MAX ? &PROCESSES->entries[next] : 0;
}

void process_enter(void)
{
    struct own_facts *self = own();
    struct process_entry *known = entry_of(self->pid);
    struct process_entry *entry = known ? known : claim_entry(self->pid);
    if (!entry)
        return;
    if (!known || !self->has_entered)
        *entry = (struct process_entry){.pid = self->pid, .status = -1};
    entry->role = self->role;
    entry->from_group |= self->from_group;
    if (!self->has_entered) /* an unchanged page is not copied */
        self->has_entered = true;
    PROCESSES->version = PROCESS_TABLE_VERSION;
}

void process_serves(int fd, enum process_role role)
{
    int protocol = 0;
    if (!jacket_is_on() || own()->role >= role)
        return;
    RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &(socklen_t){sizeof protocol});
    if (protocol != IPPROTO_TCP)
        return;
    own()->role = role;
    struct process_entry *entry = entry_of(ARENA_OWNER);
    if (entry)
        entry->role = role;
}

/* A process that signals only itself has crashed, unless it passes a request to end on. */
void process_signalling(int target, int number)
{
    if (!arena_stands || !COMMON->is_begun || number <= 0 || number >= _NSIG ||
        (target == (int)ARENA_OWNER && !is_request_to_end(number) && target == RAW(SYS_getpid)))
        return;
    long group = target ? -(long)target : RAW(SYS_getpgid, 0);
    for (uint32_t i = 0; i < entry_count(); i++) {
        struct process_entry *entry = &PROCESSES->entries[i];
        if (target > 0 ? entry->pid == (uint32_t)target : target == -1 || RAW(SYS_getpgid, entry->pid) == group)
            __atomic_fetch_or(&entry->from_group, bit_of(number), __ATOMIC_SEQ_CST);
    }
}

void process_signalling_by(int pidfd, int number)
{
    char path[48];
    char text[256] = "";
    numbered_path(path, sizeof path, "/proc/thread-self/fdinfo/", (uint64_t)pidfd, "");
    long file = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    RAW(SYS_read, file, text, sizeof text - 1);
    RAW(SYS_close, file);
    const char *at = text_find(text, "\nPid:\t");
    int pid = 0;
    for (at = at ? at + sizeof "\nPid:" : ""; *at >= '0' && *at <= '9'; at++)
        pid = (pid * 10) + (*at - '0');
    if (pid)
        process_signalling(pid, number);
}

void process_reaped(int pid, int status)
{
    struct process_entry *entry = arena_stands && COMMON->is_begun ? entry_of((uint32_t)pid) : 0;
    if (entry)
        entry->status = status;
}

bool ends_from_outside(int number)
{
    return is_request_to_end(number) || number == SIGABRT || number == SIGSEGV || number == SIGBUS ||
           number == SIGILL || number == SIGFPE;
}

bool is_from_outside(const siginfo_t *info)
{
    return (info->si_code == SI_USER || info->si_code == SI_QUEUE) && info->si_pid <= 1;
}

/* What process 1 passes on to a joined command is meant for that command alone. */
static void note_request(int number, const siginfo_t *info)
{
    struct process_entry *entry = entry_of((uint32_t)RAW(SYS_getpid));
    if (!is_from_outside(info) || (info->si_pid == 1 && entry && (entry->from_group & bit_of(number)))) {
        own()->from_group |= bit_of(number);
        if (entry)
            __atomic_fetch_or(&entry->from_group, bit_of(number), __ATOMIC_SEQ_CST);
    } else if (entry) {
        __atomic_fetch_or(&entry->from_outside, (uint32_t)bit_of(number), __ATOMIC_SEQ_CST);
    }
}

void process_signalled(int number, const siginfo_t *info, const void *context)
{
    if (jacket_is_on())
        __atomic_fetch_add(&PROCESSES->signals_handled, 1, __ATOMIC_RELAXED);
    if (!ends_from_outside(number))
        return;
    if (jacket_is_on() && info && (is_request_to_end(number) || is_from_outside(info)))
        note_request(number, info);
    if (context && !(((const ucontext_t *)context)->uc_sigmask.__val[0] & bit_of(JACKET_SIGNAL)))
        mask_own_signal(SIG_UNBLOCK);
}
