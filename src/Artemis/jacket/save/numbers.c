#define _GNU_SOURCE
#include "numbers.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"

static bool leads_to_process(uint32_t fd)
{
    char path[48], link[24] = "";
    numbered_path(path, sizeof path, "/proc/self/fd/", fd, "");
    return RAW(SYS_readlink, path, link, sizeof link - 1) > 0 && (is_of_process(link) || is_pidfd(link));
}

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
    *number = (struct number){(int32_t)fd, (uint16_t)RAW(SYS_fcntl, fd, F_GETFD), 0};
    if (RAW(SYS_fstat, fd, &file) == 0 && S_ISSOCK(file.st_mode))
        return true;
    number->is_of_process = !major(file.st_dev) && leads_to_process(fd);
    const char *info = descriptor_info((int)fd);
    return info ? locks_save(&(struct descriptor){.fd = fd}, info)
                : fail_number(FAILURE_SYSTEM, "Descriptor ", fd, " of the program cannot be inspected.");
}

bool numbers_save(void)
{
    descriptors_clear();
    return each_number_in("/proc/self/fd", save_number, 0);
}
