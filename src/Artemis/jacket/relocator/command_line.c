/*
 * The launcher writes LD_PRELOAD as "JACKET RELOCATOR[:THE USER'S]". The relocator's name is removed again, so that
 * the jacket, the program's children and /proc/PID/environ see the environment of the checkpoint.
 */
#define _GNU_SOURCE
#include <sys/prctl.h>
#include "relocator.h"
#include "base/start.h"
#include "base/syscalls.h"
#include "base/text.h"

const char *value_of(char **environment, const char *prefix)
{
    for (; *environment; environment++)
        if (text_starts(*environment, prefix))
            return *environment + text_length(prefix);
    return "";
}

static void tell_kernel(uint64_t shift)
{
    struct prctl_mm_map map = start_memory_layout();
    map.arg_start += shift;
    map.arg_end += shift;
    map.env_start += shift;
    RAW(SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, &map, sizeof map, 0);
}

static void shift_pointers(char **strings, const char *first, const char *gap, uint64_t shift)
{
    for (; *strings; strings++)
        if (*strings < first)
            *strings = ""; /* the loader's copy of GLIBC_TUNABLES, which a move may overwrite */
        else if (*strings < gap)
            *strings += shift;
}

/* The launcher names the relocator's directory by a descriptor where the loader cannot take its path. */
static void close_directory(const char *path)
{
    static const char by_descriptor[] = "/proc/self/fd/";
    if (!text_starts(path, by_descriptor))
        return;
    path += text_length(by_descriptor);
    RAW(SYS_close, read_number(&path, 10));
}

bool remove_from_preload(char **arguments, char **environment)
{
    char *first = arguments[0];
    char *gap = (char *)text_find(value_of(environment, "LD_PRELOAD="), " ");
    if (!gap)
        return false;
    uint64_t length = 0;
    while (gap[length] && gap[length] != ':')
        length++;
    bool is_group = text_starts(gap + length - text_length(RELOCATOR_OF_SEVERAL), RELOCATOR_OF_SEVERAL);
    close_directory(gap + 1);
    /* The kernel lays the strings out from the top of the stack, so those before the gap move up. */
    for (char *at = gap; at > first; at--)
        at[length - 1] = at[-1];
    shift_pointers(arguments, first, gap, length);
    shift_pointers(environment, first, gap, length);
    tell_kernel(length);
    return is_group;
}
