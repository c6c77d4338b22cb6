#define _GNU_SOURCE
#include "generated_code.h"
#include <fcntl.h>
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include "arena.h"
#include "file_access.h"
#include "keeper.h"
#include "note.h"
#include "outside.h"
#include "reserved_signals.h"
#include "syscalls.h"

enum { HAS_CODE = 1, CANNOT_TRAP = 2, HAS_LIBRARY = 4 };
enum { GAP_BYTES_MAX = 64 << 20 };

static bool is_watched, has_own_dispatch;
static uint64_t passing_start, passing_end;
static _Atomic unsigned state;
static _Atomic char selector = SYSCALL_DISPATCH_FILTER_ALLOW; /* the kernel reads it at each call */

/* The paths of the libraries whose inline calls are trapped, each with its NUL. */
static char libraries[2 * PATH_BYTES];
static _Atomic size_t libraries_bytes;

static void report_untrapped(unsigned now)
{
    file_access_hide_all();
    if (now & HAS_CODE)
        outside_code("/proc/self/exe");
    for (size_t at = 0; at < libraries_bytes; at += text_length(libraries + at) + 1)
        outside_code(libraries + at);
}

/* The selector is set first, so no thread sees HAS_CODE while calls still pass. */
static void add_state(unsigned bits)
{
    if (!is_watched || (state & bits) == bits)
        return;
    if (!((state | bits) & CANNOT_TRAP))
        selector = SYSCALL_DISPATCH_FILTER_BLOCK;
    state |= bits;
    unsigned now = state;
    if (now & CANNOT_TRAP) {
        if (now != CANNOT_TRAP)
            report_untrapped(now);
        selector = SYSCALL_DISPATCH_FILTER_ALLOW;
    }
}

/* The kernel would put small mappings between the libraries, where calls pass. */
static bool reserve_gaps(void)
{
    const struct region *regions = TABLE_AT(SCRATCH_REGIONS, struct region);
    uint64_t count = TABLE_COUNT_OF(SCRATCH_REGIONS, struct region);
    for (uint64_t i = 1; i < count; i++) {
        uint64_t gap = regions[i - 1].end, bytes = regions[i].start - gap;
        if (bytes && gap > passing_start && gap < passing_end &&
            (bytes > GAP_BYTES_MAX ||
             RAW(SYS_mmap, gap, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0) < 0))
            return false;
    }
    return count > 0;
}

void generated_code_begin(uint64_t start, uint64_t end)
{
    is_watched = true;
    passing_start = start;
    passing_end = end;
    if (start >= end || !reserve_gaps())
        generated_code_stop_trapping();
    generated_code_add_thread();
}

void generated_code_add_thread(void)
{
    if (is_watched && !(state & CANNOT_TRAP) &&
        RAW(SYS_prctl, PR_SET_SYSCALL_USER_DISPATCH, PR_SYS_DISPATCH_ON, passing_start, passing_end - passing_start,
            &selector) != 0)
        generated_code_stop_trapping();
}

void generated_code_expect(uint64_t address)
{
    if (!(address && calls_are_trapped && filter_covers(address)))
        add_state(address >= passing_start && address < passing_end ? HAS_CODE | CANNOT_TRAP : HAS_CODE);
}

/* A relative path may lead elsewhere later. */
static bool remember_library(const char *path)
{
    struct change change = change_begin();
    keeper_lock();
    const char *name = find_path(AT_FDCWD, path) ? KEEPER->path : path;
    size_t at = 0, bytes = text_length(name) + 1;
    while (at < libraries_bytes && !text_equal(libraries + at, name))
        at += text_length(libraries + at) + 1;
    bool has_room = at + bytes <= sizeof libraries;
    if (has_room && at == libraries_bytes) {
        copy_octets(libraries + at, name, bytes);
        libraries_bytes += bytes;
    }
    keeper_unlock();
    change_end(&change);
    return has_room;
}

bool generated_code_add_library(const char *path, uint64_t address)
{
    if ((state & CANNOT_TRAP) || (address >= passing_start && address < passing_end) || !remember_library(path))
        return false;
    add_state(HAS_LIBRARY);
    return !(state & CANNOT_TRAP);
}

void generated_code_stop_trapping(void)
{
    add_state(CANNOT_TRAP);
}

static bool ends_trapping(int number, int command, long argument)
{
    switch (number) {
    case SYS_clone: case SYS_clone3: case SYS_fork: case SYS_vfork: /* the child would lack the setting */
    case SYS_rt_sigreturn: case SYS_sigaltstack:                    /* the handler's return would undo them */
        return true;
    case SYS_seccomp: /* a sandbox might kill a new thread for its prctl. Without an argument, this tests for support */
        return command == SECCOMP_SET_MODE_FILTER && argument;
    case SYS_prctl:
        if (command == PR_SET_SYSCALL_USER_DISPATCH)
            has_own_dispatch = true;
        return command == PR_SET_SYSCALL_USER_DISPATCH || (command == PR_SET_SECCOMP && argument);
    default:
        return false;
    }
}

bool generated_code_before_call(int number, long a, long b, long c, long d)
{
    /* Ruby tries addresses among the libraries with MAP_FIXED_NOREPLACE. None of them is free. */
    bool has_address = number != SYS_mmap || (d & MAP_FIXED) || ((d & MAP_FIXED_NOREPLACE) && filter_covers(a));
    if ((number == SYS_mmap || number == SYS_mprotect || number == SYS_pkey_mprotect) && (c & PROT_EXEC))
        generated_code_expect(has_address ? a : 0);
    if (number == SYS_shmat && (c & SHM_EXEC))
        generated_code_expect(b);
    if (!ends_trapping(number, (int)a, c))
        return true;
    generated_code_stop_trapping();
    return false;
}

bool program_dispatches_calls(void)
{
    return has_own_dispatch || !is_watched;
}
