#define _GNU_SOURCE
#include "holdings.h"
#include <fcntl.h>
#include <linux/kcmp.h>
#include "common.h"
#include "descriptors.h"
#include "names.h"
#include "syscalls.h"

#define ROOM_FOR_OWN 32 /* numbers that stay free for the jackets and the launcher */

static bool add_holding(uint32_t fd, void *with)
{
    const struct standing_member *member = with;
    for (unsigned i = 0; i < OWN_FD_COUNT; i++)
        if (member->own_fds[i] == (int32_t)fd)
            return true;
    struct holding *holding = table_add(SECTION_HOLDINGS, sizeof *holding);
    if (holding)
        *holding = (struct holding){member->pid, (int32_t)fd, -1, 0};
    return holding != 0;
}

bool holdings_list(const struct standing_member *member)
{
    char path[48];
    numbered_path(path, sizeof path, "/proc/", member->pid, "/fd");
    if (each_number_in(path, add_holding, (void *)member))
        return true;
    ARENA->failure_pid = member->pid;
    return false;
}

static bool not_taken(const struct holding *holding, long error)
{
    ARENA->failure_pid = holding->pid;
    if (error == -EMFILE || error == -EINVAL)
        return fail(FAILURE_SYSTEM, "The program's processes have more files open together than one process may: "
                                    "raise the hard limit (LimitNOFILE, ulimit -Hn).");
    if (error == -ESRCH || error == -EBADF || has_ended(holding->pid))
        return fail(FAILURE_PASSING, "It has ended during the checkpoint.");
    return fail_number(FAILURE_SYSTEM, "The program's descriptors cannot be inspected (pidfd_getfd, error ", -error,
                       "). Allow that call in SystemCallFilter or the container's profile, keep CAP_SYS_PTRACE, "
                       "and set kernel.yama.ptrace_scope below 3.");
}

/* The process whose descriptors are being taken: its holdings follow each other. */
struct holder {
    uint32_t pid;
    long fd;
};

static long copy_of(const struct holding *holding, struct holder *holder, int32_t lowest)
{
    if (holder->pid != holding->pid) {
        RAW(SYS_close, holder->fd);
        *holder = (struct holder){holding->pid, RAW(SYS_pidfd_open, holding->pid, 0)};
    }
    long taken = holder->fd < 0 ? holder->fd : RAW(SYS_pidfd_getfd, holder->fd, holding->fd, 0);
    long copy = taken < 0 ? taken : RAW(SYS_fcntl, taken, F_DUPFD_CLOEXEC, lowest);
    RAW(SYS_close, taken);
    return copy;
}

/* The copies are kept in the order that kcmp gives to open files, so that each is found fast, and taken once. */
static bool take(struct holding *holding, struct holder *holder, int32_t lowest)
{
    int64_t *ordered = TABLE_AT(SCRATCH_SORT, int64_t);
    uint64_t count = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor), low = 0, high = count;
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        long order = RAW(SYS_kcmp, holding->pid, 1, KCMP_FILE, holding->fd, ordered[middle]);
        if (order <= 0) {
            holding->copy = ordered[middle];
            return order == 0 || not_taken(holding, order);
        }
        if (order == 1)
            high = middle;
        else
            low = middle + 1;
    }
    struct descriptor *descriptor = table_add(SECTION_DESCRIPTORS, sizeof *descriptor);
    if (!descriptor)
        return false;
    for (uint64_t at = count; at > low; at--)
        ordered[at] = ordered[at - 1];
    ordered[low] = descriptor->fd = holding->copy = copy_of(holding, holder, lowest);
    return holding->copy >= 0 || not_taken(holding, holding->copy);
}

static int32_t lowest_copy(void)
{
    const struct holding *all = TABLE_AT(SECTION_HOLDINGS, struct holding);
    int32_t highest = JACKET_FD_FIRST;
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_HOLDINGS, struct holding); i++)
        if (all[i].fd > highest)
            highest = all[i].fd;
    return highest + ROOM_FOR_OWN;
}

bool holdings_take(void)
{
    struct holding *all = TABLE_AT(SECTION_HOLDINGS, struct holding);
    int32_t lowest = lowest_copy();
    struct holder holder = {.fd = -1};
    bool is_taken = true;
    COMMON->is_holding = 1;
    for (uint64_t i = 0; is_taken && i < TABLE_COUNT_OF(SECTION_HOLDINGS, struct holding); i++)
        is_taken = take(&all[i], &holder, lowest);
    RAW(SYS_close, holder.fd);
    return is_taken;
}

static int64_t known_as(long fd)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (RAW(SYS_kcmp, 1, 1, KCMP_FILE, fd, all[i].fd) == 0)
            return all[i].fd;
    return -1;
}

static int64_t add_copy(long fd, int64_t inside)
{
    int32_t lowest = lowest_copy(), number = (int32_t)blame(inside);
    struct holding *holding = table_add(SECTION_HOLDINGS, sizeof *holding);
    struct descriptor *descriptor = table_add(SECTION_DESCRIPTORS, sizeof *descriptor);
    if (!holding || !descriptor)
        return -1;
    descriptor->fd = RAW(SYS_fcntl, fd, F_DUPFD_CLOEXEC, lowest);
    *holding = (struct holding){ARENA->failure_pid, number, descriptor->fd, 1};
    ARENA->failure_pid = 0;
    return descriptor->fd >= 0 || not_taken(holding, descriptor->fd) ? descriptor->fd : -1;
}

int64_t holdings_adopt(long fd, int64_t inside)
{
    int64_t copy = -1;
    if (is_in_cut() && (copy = known_as(fd)) < 0)
        copy = add_copy(fd, inside);
    RAW(SYS_close, fd);
    return copy;
}

void holdings_drop(void)
{
    RAW(SYS_close_range, JACKET_FD_FIRST + ROOM_FOR_OWN, ~0u, 0);
    COMMON->is_holding = 0;
    common_wake(&COMMON->is_holding);
}

bool is_in_cut(void)
{
    COMMON->needs_cut = 1;
    return ARENA->in_group || fail(FAILURE_NOT_ALONE, "The program has state that only a group checkpoint can save.");
}

int64_t blame(int64_t fd)
{
    const struct holding *all = TABLE_AT(SECTION_HOLDINGS, struct holding);
    for (uint64_t i = 0; ARENA_OWNER == 1 && i < TABLE_COUNT_OF(SECTION_HOLDINGS, struct holding); i++)
        if (all[i].copy == fd) {
            ARENA->failure_pid = all[i].pid;
            return all[i].fd;
        }
    return fd;
}
