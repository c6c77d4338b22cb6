#define _GNU_SOURCE
#include "waking.h"
#include "names.h"
#include "stopped.h"
#include "syscalls.h"

/* What is sent to a thread is handed out before what waits for the process; and the handler blocks all else. */
static bool signal_thread(uint32_t thread, void *process)
{
    RAW(SYS_tgkill, *(const uint32_t *)process, thread, JACKET_SIGNAL);
    return true;
}

static bool is_stopped(uint32_t thread, void *unused)
{
    (void)unused;
    char path[48];
    numbered_path(path, sizeof path, "/proc/", thread, "/stat");
    return read_whole(path) > 0 && *stat_field((const char *)table(SCRATCH_TEXT)->data, 3) == 'T';
}

/* One that is not stopped in all its threads is left alone: it answers by itself, or the cut is tried again. */
static bool hold(uint32_t pid)
{
    char path[48];
    const char *stat = (const char *)table(SCRATCH_TEXT)->data;
    numbered_path(path, sizeof path, "/proc/", pid, "/task");
    if (has_ended(pid) || !each_number_in(path, is_stopped, 0) || !is_stopped(pid, 0))
        return !ARENA->failure_code;
    uint32_t parent = (uint32_t)stat_number(stat, 4), untold = (uint32_t)stat_number(stat, 52);
    return each_number_in(path, signal_thread, &pid) && held_add(pid, parent, untold, HELD_WOKEN);
}

bool wake_stopped(const uint32_t *pids, uint64_t count)
{
    bool are_held = true;
    COMMON->held_round++;
    for (uint64_t i = 0; are_held && i < count; i++)
        are_held = hold(pids[i]);
    for (uint32_t i = 0; i < COMMON->held_count; i++)
        if (COMMON->held[i].step == HELD_WOKEN)
            RAW(SYS_kill, COMMON->held[i].pid, SIGCONT);
    return are_held;
}
