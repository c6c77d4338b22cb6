/*
 * Finds out whether an inherited pipe or socket ever carries data, without reading it (LostInput.cs). poll would miss
 * what the program reads first, because it looks again after the wake-up. An AIO poll completes within the writer's
 * wake-up. Where AIO is not available, each such input counts as used. splice and tee wake a pipe's readers without
 * saying why, so then the poll looks again too. For that case, inotify reports the program's read.
 */
#define _GNU_SOURCE
#include "launcher.h"
#include "../wire.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { WATCHED_MOST = 64 };

static aio_context_t context;
static int completions = -1, reads = -1;
static struct {
    int watch;
    struct stat file;
} pipes[WATCHED_MOST];
static int pipe_count;

static void flush(const char *path)
{
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0) {
        fsync(folder);
        close(folder);
    }
}

static void record_use(const struct options *options, const struct stat *file)
{
    char name[64];
    snprintf(name, sizeof name, CARRIED_RECORD "%lx", (unsigned long)file->st_ino);
    char *folder = beside_socket(options, "connections"), *link = beside_socket(options, name);
    mkdir(folder, 0700);
    if (symlink("input", link) != 0 && errno != EEXIST)
        warn("%s cannot be created (%s), so a restart may lose input unnoticed.", link, strerror(errno));
    flush(folder);
    free(folder);
    free(link);
}

static bool submit(int fd)
{
    if (completions < 0 && syscall(SYS_io_setup, WATCHED_MOST, &context) == 0)
        completions = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct iocb request = {.aio_data = (uint64_t)fd, .aio_lio_opcode = IOCB_CMD_POLL, .aio_fildes = (uint32_t)fd,
                           .aio_buf = POLLIN | POLLRDHUP, .aio_flags = IOCB_FLAG_RESFD,
                           .aio_resfd = (uint32_t)completions};
    return completions >= 0 && syscall(SYS_io_submit, context, 1L, &(struct iocb *){&request}) == 1;
}

/* It needs the permission to read, which a pipe of another user lacks. */
static void watch_reads(int fd, const struct stat *file)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    reads = reads < 0 ? inotify_init1(IN_CLOEXEC | IN_NONBLOCK) : reads;
    int watch = pipe_count < WATCHED_MOST ? inotify_add_watch(reads, path, IN_ACCESS | IN_ONESHOT) : -1;
    if (watch >= 0) {
        pipes[pipe_count].watch = watch;
        pipes[pipe_count++].file = *file;
    }
}

static void watch(const struct options *options, int fd)
{
    struct stat file;
    if (fstat(fd, &file) != 0 || !(S_ISFIFO(file.st_mode) || S_ISSOCK(file.st_mode)) ||
        (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY || (fcntl(fd, F_GETFD) & FD_CLOEXEC))
        return;
    if (!submit(fd))
        record_use(options, &file);
    else if (S_ISFIFO(file.st_mode))
        watch_reads(fd, &file);
}

void watch_inputs(const struct options *options, int only_standard)
{
    watch(options, STDIN_FILENO);
    DIR *folder = only_standard ? NULL : opendir("/proc/self/fd");
    for (struct dirent *entry; folder && (entry = readdir(folder));)
        if (atoi(entry->d_name) > STDERR_FILENO)
            watch(options, atoi(entry->d_name));
    if (folder)
        closedir(folder);
    record_inputs(options);
}

int input_events(void)
{
    return completions;
}

int input_reads(void)
{
    return reads;
}

static void record_reads(const struct options *options)
{
    struct inotify_event event; /* that of a pipe has no name */
    while (reads >= 0 && read(reads, &event, sizeof event) == sizeof event)
        for (int i = 0; i < pipe_count; i++)
            if (pipes[i].watch == event.wd && (event.mask & IN_ACCESS))
                record_use(options, &pipes[i].file);
}

/* A socket is also readable at its end. */
static bool has_carried(int fd, const struct stat *file, int64_t events)
{
    int unread = 0;
    return (events & POLLIN) && (S_ISFIFO(file->st_mode) || !(events & (POLLHUP | POLLRDHUP)) ||
                                 (ioctl(fd, FIONREAD, &unread) == 0 && unread > 0));
}

void record_inputs(const struct options *options)
{
    eventfd_t count;
    struct io_event event;
    record_reads(options);
    if (completions < 0 || eventfd_read(completions, &count) != 0)
        return;
    while (syscall(SYS_io_getevents, context, 1L, 1L, &event, &(struct timespec){0}) == 1) {
        struct stat file;
        if (fstat((int)event.data, &file) == 0 && has_carried((int)event.data, &file, event.res))
            record_use(options, &file);
    }
}
