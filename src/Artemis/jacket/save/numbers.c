#define _GNU_SOURCE
#include "numbers.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "names.h"
#include "syscalls.h"

/* Locks of the open file are noted too: to take one again through the same open file changes nothing. */
static bool save_number(uint32_t fd, void *unused)
{
    (void)unused;
    struct stat file;
    if (own_fd_is((int)fd))
        return true;
    struct number *number = table_add(SECTION_NUMBERS, sizeof *number);
    if (!number)
        return false;
    *number = (struct number){(int32_t)fd, (uint32_t)RAW(SYS_fcntl, fd, F_GETFD)};
    if (RAW(SYS_fstat, fd, &file) == 0 && S_ISSOCK(file.st_mode))
        return true;
    const char *info = descriptor_info((int)fd);
    return info ? locks_save(&(struct descriptor){.fd = fd}, info)
                : fail_number(FAILURE_SYSTEM, "Descriptor ", fd, " of the program cannot be looked at.");
}

bool numbers_save(void)
{
    descriptors_clear();
    return each_number_in("/proc/self/fd", save_number, 0);
}
