/*
 * Descriptors that nobody meant to hand on. To name a thread the C library opens /proc/PID/task/TID/comm for a moment,
 * without O_CLOEXEC: a program that is started at that moment inherits it, and could not be restarted once that thread
 * is gone. The .NET garbage collector opens its memory statistics in the same way.
 */
#include "launcher.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int is_memory_statistics(const char *path)
{
    return !fnmatch("/proc/meminfo", path, 0) || !fnmatch("/proc/*/statm", path, 0) ||
           !fnmatch("/sys/fs/cgroup*/memory.*", path, 0);
}

void close_strays(void)
{
    DIR *folder = opendir("/proc/self/fd");
    if (!folder)
        return;
    for (struct dirent *entry; (entry = readdir(folder));) {
        char path[512];
        int process, thread, end = 0;
        ssize_t length = readlinkat(dirfd(folder), entry->d_name, path, sizeof path - 1);
        if (length <= 0)
            continue;
        path[length] = 0;
        if (sscanf(path, "/proc/%d/task/%d/comm%n", &process, &thread, &end) == 2 && end == length)
            close(atoi(entry->d_name));
        else if (atoi(entry->d_name) > STDERR_FILENO && is_memory_statistics(path))
            close(atoi(entry->d_name));
    }
    closedir(folder);
}
