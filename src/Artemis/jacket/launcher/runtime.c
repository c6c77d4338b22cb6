/*
 * Some settings of a systemd unit kill the .NET runtime before ccrctl can report anything. So the unit runs this check
 * first.
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <errno.h>
#include <sched.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static bool can_make_code(void)
{
    void *page = mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return page != MAP_FAILED && mprotect(page, 1, PROT_READ | PROT_EXEC) == 0;
}

/* The arguments are invalid, so the calls have no effect. */
static bool can_schedule_threads(void)
{
    cpu_set_t processors = {0};
    struct sched_param priority = {0};
    return sched_setaffinity(-1, sizeof processors, &processors) != 0 && errno == ESRCH &&
           sched_setscheduler(-1, SCHED_OTHER, &priority) != 0 && errno == EINVAL;
}

/* In a child, because a filter may kill its caller. */
static bool passes(bool (*probe)(void))
{
    int status = -1;
    pid_t child = fork();
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        _exit(probe() ? 0 : 1);
    }
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) != child)
        fail(EXIT_SYSTEM, "no process can be created. In a systemd unit, raise TasksMax and LimitNPROC.");
    return status == 0;
}

int check_runtime(const char *ccrctl)
{
    bool is_native = access(join(ccrctl, ".", "dll"), F_OK) != 0;
    if (!is_native && !passes(can_make_code))
        fail(EXIT_KERNEL, "the .NET runtime cannot compile code. Set MemoryDenyWriteExecute=no, or install the native "
             "ccrctl.");
    if (!passes(can_schedule_threads))
        fail(EXIT_KERNEL, "system calls of the .NET runtime are denied. Remove SystemCallFilter=~@resources.");
    return 0;
}
