/* A restart's descriptors: each open file is made once and placed at its number; those that share it are copies. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include "arena.h"
#include "common.h"
#include "descriptors.h"
#include "end_restart.h"
#include "numbers.h"
#include "passing.h"
#include "plan.h"
#include "posix_timers.h"
#include "presence.h"
#include "removed_folders.h"
#include "restore_captures.h"
#include "restore_channels.h"
#include "restore_epoll.h"
#include "restore_locks.h"
#include "restore_loopback.h"
#include "restore_messages.h"
#include "restore_numbers.h"
#include "restore_queues.h"
#include "restore_steps.h"
#include "restore_terminals.h"
#include "restore_watches.h"
#include "syscalls.h"
#include "terminals.h"
#include "text.h"

#define TIMERFD_SET_TICKS _IOW('T', 0, uint64_t) /* linux/timerfd.h, which does not go together with sys/timerfd.h */

/*
 * The open file that memfd_create returned, for the first descriptor that can be it; else -1. One that is opened again
 * counts as a writer, and prevents exec.
 */
static long original_memfd(const struct descriptor *descriptor)
{
    int64_t memfd = descriptor->capture ? TABLE_AT(SCRATCH_MEMFDS, int64_t)[descriptor->capture - 1] : -1;
    if (memfd < 0 || (descriptor->flags & O_ACCMODE) != O_RDWR)
        return -1;
    for (const struct descriptor *one = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor); one < descriptor; one++)
        if (one->capture == descriptor->capture && (one->flags & O_ACCMODE) == O_RDWR)
            return -1;
    return RAW(SYS_fcntl, memfd, F_DUPFD_CLOEXEC, 0);
}

static void give_memfds_attributes(void)
{
    const struct capture *all = PLAN_AT(SECTION_CAPTURES, struct capture);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_CAPTURES, struct capture); i++) {
        if (!(all[i].flags & CAPTURE_MEMFD))
            continue;
        int64_t memfd = TABLE_AT(SCRATCH_MEMFDS, int64_t)[i], at = all[i].mtime_ns;
        struct kernel_timespec times[] = {{0, UTIME_OMIT}, {at / 1000000000, at % 1000000000}};
        RAW(SYS_fchmod, memfd, all[i].mode & 07777);
        RAW(SYS_utimensat, memfd, 0, times, 0);
    }
}

static long make_file(const struct descriptor *descriptor)
{
    const char *path = plan_string(descriptor->path);
    uint32_t flags = descriptor->flags & ~(uint32_t)(O_CREAT | O_EXCL | O_TRUNC);
    if ((flags & O_TMPFILE) == O_TMPFILE)
        flags &= ~(uint32_t)O_TMPFILE;
    long fd = original_memfd(descriptor);
    if (fd < 0)
        fd = descriptor->capture ? open_capture(descriptor->capture, (int)flags | O_NOCTTY)
                                 : RAW(SYS_openat, AT_FDCWD, path, flags | O_NOCTTY, 0);
    /* Go keeps the CPU limit of its control group open. That group may be gone, and an empty file means no limit. */
    if (fd == -ENOENT && text_starts(path, "/sys/fs/cgroup/") && text_find(path, "/cpu.") && !(flags & O_ACCMODE))
        fd = RAW(SYS_openat, AT_FDCWD, "/dev/null", O_RDONLY, 0);
    if (fd >= 0 && !(flags & O_PATH) && !S_ISCHR(descriptor->mode))
        RAW(SYS_lseek, fd, descriptor->position, SEEK_SET);
    return fd;
}

/* A point of time on the machine's clock stays one, however long the program was dead. */
static long make_timer(const struct descriptor *descriptor)
{
    long fd = RAW(SYS_timerfd_create, descriptor->values[0], descriptor->flags & O_NONBLOCK);
    const uint64_t second = 1000000000ull, interval = descriptor->values[3];
    uint64_t left = descriptor->values[2];
    bool is_point = (descriptor->settime_flags & TFD_TIMER_ABSTIME) && left &&
                    !is_monotonic((int)descriptor->values[0]);
    if (is_point)
        left += ((const struct slab_head *)PLAN_BASE)->realtime_ns;
    struct itimerspec times = {.it_value = {(long)(left / second), (long)(left % second)},
                               .it_interval = {(long)(interval / second), (long)(interval % second)}};
    RAW(SYS_timerfd_settime, fd, is_point ? descriptor->settime_flags : 0, &times, 0);
    if (descriptor->values[1])
        RAW(SYS_ioctl, fd, TIMERFD_SET_TICKS, &descriptor->values[1]);
    return fd;
}

/* The call itself takes only half of the count. */
static long make_event(const struct descriptor *descriptor)
{
    uint64_t count = descriptor->values[0];
    long fd = RAW(SYS_eventfd2, 0, (descriptor->flags & O_NONBLOCK) | (descriptor->values[1] ? EFD_SEMAPHORE : 0));
    if (fd >= 0 && count)
        RAW(SYS_write, fd, &count, sizeof count);
    return fd;
}

static long take_given(int number, const long *given)
{
    long from = given[number];
    if (from < 0)
        return RAW(SYS_openat, AT_FDCWD, "/dev/null", O_RDWR | O_NOCTTY, 0);
    return RAW(SYS_fcntl, from, F_DUPFD_CLOEXEC, 0);
}

static long make(const struct descriptor *descriptor, const long *given)
{
    long file;
    switch (descriptor->type) {
    case DESCRIPTOR_FILE:
        file = make_file(descriptor);
        /* A stream may have been opened by somebody with more rights. */
        if (file == -EACCES && descriptor->inherited >= 0)
            return take_given(descriptor->inherited, given);
        return file == -EACCES && descriptor->fd < 3 ? take_given((int)descriptor->fd, given) : file;
    case DESCRIPTOR_REMOVED_FOLDER:
        return open_removed(plan_string(descriptor->path), (uint32_t)descriptor->values[0], descriptor->flags);
    case DESCRIPTOR_INHERITED:
        return take_given(descriptor->inherited, given);
    case DESCRIPTOR_EVENTFD:
        return make_event(descriptor);
    case DESCRIPTOR_SIGNALFD:
        return RAW(SYS_signalfd4, -1, &descriptor->values[0], 8, descriptor->flags & O_NONBLOCK);
    case DESCRIPTOR_TIMERFD:
        return make_timer(descriptor);
    case DESCRIPTOR_INOTIFY:
        return RAW(SYS_inotify_init1, descriptor->flags & O_NONBLOCK);
    case DESCRIPTOR_LISTENER:
    case DESCRIPTOR_SOCKET:
        return make_socket(descriptor);
    case DESCRIPTOR_LOST_PIPE:
        return make_lost_pipe(descriptor);
    case DESCRIPTOR_LOST_SOCKET:
        return make_lost_socket(descriptor);
    case DESCRIPTOR_OF_PROCESS:
        return make_with_other_end(descriptor, SOCK_DGRAM);
    case DESCRIPTOR_TTY:
        return make_tty(descriptor);
    case DESCRIPTOR_LOST_TERMINAL:
        return make_lost_terminal();
    default:
        end_restart("the plan has a descriptor of an unknown kind", descriptor->type);
    }
}

/* They come first, since some entries can be restored only while their file is being made (restore_epoll.h). */
static void make_epolls(void)
{
    const struct descriptor *all = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (all[i].type == DESCRIPTOR_EPOLL && all[i].same_as < 0)
            place_descriptor(RAW(SYS_epoll_create1, 0), &all[i]);
}

static void make_all(const long *given)
{
    const struct descriptor *all = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint64_t count = PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < count; i++) {
        if (all[i].type == DESCRIPTOR_PIPE || all[i].type == DESCRIPTOR_QUEUE) { /* all its ends at once */
            i = (all[i].type == DESCRIPTOR_PIPE ? restore_pipe(i) : restore_queue(i)) - 1;
            continue;
        }
        if (all[i].same_as >= 0 || all[i].type == DESCRIPTOR_CONNECTION || all[i].type == DESCRIPTOR_MASTER ||
            all[i].type == DESCRIPTOR_EPOLL)
            continue;
        if (all[i].type == DESCRIPTOR_PAIR)
            restore_pair(&all[i]);
        else
            place_descriptor(make(&all[i], given), &all[i]);
    }
    for (uint64_t i = 0; i < count; i++)
        if (all[i].same_as >= 0 &&
            RAW(SYS_dup3, all[i].same_as, all[i].fd, all[i].close_on_exec ? O_CLOEXEC : 0) < 0)
            end_restart("a shared descriptor cannot be made", (uint64_t)all[i].fd);
}

/* It may be of another size, and shows something else. */
static void tell_of_terminal(void)
{
    RAW(SYS_kill, RAW(SYS_getpid), SIGWINCH);
}

/* A signal names the descriptor through which O_ASYNC was turned on. */
static void signal_through(int64_t fd)
{
    long flags = RAW(SYS_fcntl, fd, F_GETFL);
    RAW(SYS_fcntl, fd, F_SETFL, flags & ~O_ASYNC);
    RAW(SYS_fcntl, fd, F_SETFL, flags | O_ASYNC);
}

/* Who gets their signals; and the settings of terminals, which the shell has changed since. */
static void give_settings(void)
{
    const struct descriptor *all = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint8_t now[TERMINAL_BYTES];
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); i++) {
        if (all[i].same_as >= 0)
            continue;
        if (all[i].flags & O_ASYNC)
            signal_through(all[i].fd);
        if (all[i].owner[1])
            RAW(SYS_fcntl, all[i].fd, F_SETOWN_EX, all[i].owner);
        if (all[i].owner_signal > 0)
            RAW(SYS_fcntl, all[i].fd, F_SETSIG, all[i].owner_signal);
        if (!S_ISCHR(all[i].mode) || all[i].address_length != TERMINAL_BYTES ||
            RAW(SYS_ioctl, all[i].fd, TERMINAL_GET, now) < 0)
            continue;
        if (!same_octets(now, all[i].address, TERMINAL_BYTES))
            RAW(SYS_ioctl, all[i].fd, TERMINAL_SET, all[i].address);
        if (all[i].values[0])
            RAW(SYS_ioctl, all[i].fd, TIOCSPGRP, &all[i].values[0]);
        if (!ARENA->in_group)
            tell_of_terminal();
    }
}

/* Closes what the launcher gave, but for the jacket's own; the three streams are kept aside. */
static void clear_descriptors(long *given)
{
    for (int fd = 0; fd < 3; fd++)
        given[fd] = RAW(SYS_fcntl, fd, F_DUPFD_CLOEXEC, ARENA->aside_first);
    RAW(SYS_close_range, 0, JACKET_FD_FIRST - 1, 0);
}

void restore_descriptors(void)
{
    long given[3];
    clear_descriptors(given);
    make_epolls();
    restore_masters();
    restore_connections();
    make_all(given);
    spend_entries(false); /* Unix sockets are still empty, and so ready for writing */
    for (int fd = 0; fd < 3; fd++)
        if (given[fd] >= 0)
            RAW(SYS_close, given[fd]);
    if (ARENA->in_group) /* before the members, which take their own over */
        restore_locks();
    socket_options_restore();
    restore_waiting_clients();
    restore_datagrams();
}

void finish_descriptors(void)
{
    give_memfds_attributes();
    seal_memfds();
    restore_messages();
    give_settings();
    lock_terminals();
    take_names_away();
    restore_watches(); /* pidfds exist now, and inotify sees nothing of the restart */
    if (!ARENA->in_group) /* nothing is closed after this, which would release POSIX locks */
        restore_locks();
}

/* The group's own terminals are as they were. */
static bool is_launchers_terminal(int fd)
{
    uint8_t settings[TERMINAL_BYTES];
    struct stat file;
    if (RAW(SYS_ioctl, fd, TERMINAL_GET, settings) < 0 || RAW(SYS_fstat, fd, &file) < 0)
        return false;
    for (int given = 0; given < 3; given++)
        if (COMMON->stdio_device[given] == file.st_dev && COMMON->stdio_inode[given] == file.st_ino)
            return true;
    return file.st_rdev == CONTROLLING_TERMINAL;
}

void restore_numbers(void)
{
    const struct number *all = PLAN_AT(SECTION_NUMBERS, struct number);
    int highest = jacket_highest_fd();
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_NUMBERS, struct number); i++) {
        if (RAW(SYS_fcntl, all[i].fd, F_SETFD, all[i].flags) < 0)
            end_restart("a descriptor was not inherited", (uint64_t)all[i].fd);
        if (all[i].fd < 3 && is_launchers_terminal(all[i].fd))
            tell_of_terminal();
        if (all[i].fd > highest)
            highest = all[i].fd;
    }
    RAW(SYS_close_range, highest + 1, ~0u, 0); /* those that were only to be mapped */
    take_common_names_away();
    restore_locks();
}

void finish_numbers(void)
{
    const struct number *all = PLAN_AT(SECTION_NUMBERS, struct number);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_NUMBERS, struct number); i++) {
        if ((RAW(SYS_fcntl, all[i].fd, F_GETFL) & O_ASYNC) && RAW(SYS_fcntl, all[i].fd, F_GETOWN) == ARENA_OWNER)
            signal_through(all[i].fd);
        if (!all[i].is_of_process)
            continue;
        long passed = passed_descriptor(all[i].fd);
        if (passed < 0 || RAW(SYS_dup3, passed, all[i].fd, all[i].flags & FD_CLOEXEC ? O_CLOEXEC : 0) < 0)
            end_restart("a file of /proc was not inherited", (uint64_t)all[i].fd);
        RAW(SYS_close, passed);
    }
}
