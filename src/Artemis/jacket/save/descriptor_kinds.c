/* Tells the kinds of descriptors apart, and refuses in words what cannot be saved. */
#define _GNU_SOURCE
#include "descriptor_kinds.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "arena.h"
#include "common.h"
#include "holdings.h"
#include "joined_streams.h"
#include "names.h"
#include "notes.h"
#include "queues.h"
#include "removed_folders.h"
#include "syscalls.h"
#include "terminals.h"
#include "text.h"

static bool unsupported(const struct descriptor *descriptor, const char *link)
{
    char words[FAILURE_TEXT_BYTES];
    struct writer writer = write_to(words, sizeof words);
    write_text(&writer, "The program has ");
    write_text(&writer, link);
    write_text(&writer, " open as descriptor ");
    write_number(&writer, (uint64_t)blame(descriptor->fd), 10);
    return fail_with(FAILURE_UNSUPPORTED, words, ", ", "which cannot be saved.");
}

/* The stream that the launcher gave: a terminal, or a pipe or socket of somebody else's. */
static bool is_inherited(struct descriptor *descriptor)
{
    for (int turn = 0; turn < 6; turn++) {
        int number = turn < 3 ? turn : turn - 3;
        if (turn < 3 && number != descriptor->fd)
            continue; /* first the one with its own number */
        if (COMMON->stdio_inode[number] == descriptor->inode && COMMON->stdio_device[number] == descriptor->device) {
            descriptor->inherited = number;
            descriptor->type = DESCRIPTOR_INHERITED;
            return true;
        }
    }
    return is_joined_stream(descriptor);
}

/* Devices that keep nothing for who has them open: null, zero, full, random, urandom; terminals. */
static bool device_is_plain(uint64_t device)
{
    return (major(device) == 1 && minor(device) >= 3) || device == CONTROLLING_TERMINAL || is_tty(device);
}

/* What a restart opens by its name has to be there under it. */
static bool is_there(const struct descriptor *descriptor, const char *link)
{
    if (leads_to(link, descriptor->device, descriptor->inode))
        return true;
    char words[FAILURE_TEXT_BYTES];
    struct writer writer = write_to(words, sizeof words);
    write_text(&writer, "Descriptor ");
    write_number(&writer, (uint64_t)blame(descriptor->fd), 10);
    write_text(&writer, " of the program leads to what is not there any more: ");
    return fail_with(FAILURE_UNSUPPORTED, words, link, ". Without it the program could not be restored: close it.");
}

/* A terminal's settings, which programs that draw on it change. */
static void terminal_save(struct descriptor *descriptor)
{
    if (RAW(SYS_ioctl, descriptor->fd, TERMINAL_GET, descriptor->address) == 0)
        descriptor->address_length = TERMINAL_BYTES;
    if (ARENA->in_group && descriptor->address_length)
        RAW(SYS_ioctl, descriptor->fd, TIOCGPGRP, &descriptor->values[0]);
}

static uint64_t read_time(const char *info, const char *name)
{
    const char *at = text_find(info, name); /* "it_value: (seconds, nanoseconds)" */
    if (!at)
        return 0;
    while (*at && *at != '(')
        at++;
    at += *at != 0;
    uint64_t seconds = read_number(&at, 10);
    while (*at == ',' || *at == ' ')
        at++;
    return seconds * 1000000000ull + read_number(&at, 10);
}

/*
 * The kernel arms an expired periodic timer again only when it is read or queried. Until then it shows no time left,
 * like a disarmed one. The poll waits for an expiry whose interrupt is still due.
 */
static void timer_save(struct descriptor *descriptor, const char *info)
{
    char path[48];
    uint64_t interval = read_time(info, "it_interval:");
    bool has_expired = interval && !read_time(info, "it_value:") &&
                       RAW(SYS_poll, (&(struct pollfd){(int)descriptor->fd, POLLIN, 0}), 1, 1) == 1;
    if (has_expired) {
        RAW(SYS_timerfd_gettime, descriptor->fd, (uint64_t[4]){0});
        numbered_path(path, sizeof path, "/proc/self/fdinfo/", (uint64_t)descriptor->fd, "");
        read_whole(path);
        info = (const char *)table(SCRATCH_TEXT)->data;
    }
    uint64_t left = read_time(info, "it_value:");
    descriptor->values[0] = read_field(info, "clockid:", 10, 0);
    descriptor->values[1] = read_field(info, "ticks:", 10, 0);
    descriptor->values[2] = has_expired && !left ? interval : left;
    descriptor->values[3] = interval;
    descriptor->settime_flags = (uint32_t)read_field(info, "settime flags:", 8, 0);
}

/* Kernels before 6.5 do not tell, but a semaphore gives one at a time. While all stand it is asked, and refilled. */
static bool gives_one(int64_t fd, uint64_t count)
{
    uint64_t lent = count < 2 ? 2 : 0, got = 0, one = 1;
    if (lent)
        RAW(SYS_write, fd, &lent, sizeof lent);
    RAW(SYS_read, fd, &got, sizeof got);
    bool is_semaphore = got == 1;
    if (!is_semaphore && count)
        RAW(SYS_write, fd, &count, sizeof count);
    else if (is_semaphore && lent)
        RAW(SYS_read, fd, &got, sizeof got);
    else if (is_semaphore)
        RAW(SYS_write, fd, &one, sizeof one);
    return is_semaphore;
}

static bool classify_anonymous(struct descriptor *descriptor, const char *link, const char *info)
{
    if (text_equal(link, "anon_inode:[eventfd]")) {
        descriptor->type = DESCRIPTOR_EVENTFD;
        descriptor->values[0] = read_field(info, "eventfd-count:", 16, 0);
        bool told;
        descriptor->values[1] = read_field(info, "eventfd-semaphore:", 10, &told);
        if (!told && hooks_saw_semaphore())
            descriptor->values[1] = gives_one(descriptor->fd, descriptor->values[0]);
        return true;
    }
    if (text_equal(link, "anon_inode:[eventpoll]")) {
        descriptor->type = DESCRIPTOR_EPOLL;
        return epoll_save(descriptor, info);
    }
    if (text_equal(link, "anon_inode:[signalfd]")) {
        descriptor->type = DESCRIPTOR_SIGNALFD;
        descriptor->values[0] = read_field(info, "sigmask:", 16, 0);
        return true;
    }
    if (text_equal(link, "anon_inode:[timerfd]")) {
        descriptor->type = DESCRIPTOR_TIMERFD;
        timer_save(descriptor, info);
        return true;
    }
    if (text_equal(link, "anon_inode:[io_uring]"))
        return fail(FAILURE_UNSUPPORTED, "The program uses io_uring, which cannot be saved. Start it again without "
                                         "async-io in CCR_ARTEMIS_ALLOW, so that it falls back to ordinary I/O.");
    if (text_equal(link, "anon_inode:inotify")) {
        descriptor->type = DESCRIPTOR_INOTIFY;
        return inotify_save(descriptor, info);
    }
    return unsupported(descriptor, link);
}

/* One that is hung up; and in a cut any but the launcher's, which alone is that of process 1. */
static bool is_other_terminal(const struct descriptor *descriptor)
{
    return (is_tty(descriptor->raw_device) || descriptor->raw_device == CONTROLLING_TERMINAL) &&
           (!descriptor->address_length ||
            (ARENA->in_group && RAW(SYS_ioctl, descriptor->fd, TIOCGPGRP, &(int){0}) < 0));
}

/* Any node of such a device will do. With a private /dev, standard input is a node that the program cannot see. */
static bool names_standard_device(struct descriptor *descriptor)
{
    static const char names[][16] = {"/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom"};
    struct stat file;
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (RAW(SYS_stat, names[i], &file) == 0 && S_ISCHR(file.st_mode) && file.st_rdev == descriptor->raw_device) {
            descriptor->path = string_add(names[i]);
            return true;
        }
    return false;
}

static bool character_classify(struct descriptor *descriptor, const char *link)
{
    descriptor->type = DESCRIPTOR_FILE;
    bool plain = device_is_plain(descriptor->raw_device);
    bool null_device = major(descriptor->raw_device) == 1;
    if (null_device && names_standard_device(descriptor))
        return true;
    if (!null_device)
        terminal_save(descriptor);
    if ((!null_device || !plain) && is_inherited(descriptor))
        return true;
    if (descriptor->raw_device == TERMINAL_MAKER || is_other_terminal(descriptor)) {
        descriptor->type = descriptor->raw_device == TERMINAL_MAKER ? DESCRIPTOR_MASTER : DESCRIPTOR_LOST_TERMINAL;
        descriptor->values[1] = descriptor->address_length;
        descriptor->address_length = 0; /* the settings are the master's affair */
        return is_in_cut();
    }
    return plain ? is_there(descriptor, link) : unsupported(descriptor, link);
}

bool is_of_process(const char *link)
{
    return text_starts(link, "/proc/") && link[6] >= '0' && link[6] <= '9';
}

/* fdinfo shows -1 for a process that was reaped, and 0 for one in another namespace. */
static bool pidfd_save(struct descriptor *descriptor, const char *info)
{
    descriptor->type = DESCRIPTOR_OF_PROCESS;
    descriptor->values[0] = read_field(info, "Pid:", 10, 0);
    if (!descriptor->values[0] && !text_find(info, "Pid:\t-1"))
        return unsupported(descriptor, "a pidfd of a process outside the group");
    return is_in_cut();
}

/* The group has a /proc of its own. What is not there any more was of a member or a thread that has ended. */
static bool process_file_save(struct descriptor *descriptor, const char *link)
{
    struct stat own;
    descriptor->type = DESCRIPTOR_OF_PROCESS;
    descriptor->values[0] = !leads_to(link, descriptor->device, descriptor->inode);
    return (RAW(SYS_stat, "/proc/self", &own) == 0 && own.st_dev == descriptor->device) ||
           fail_with(FAILURE_PASSING, "The program has ", link, " open, of a process outside the group, which cannot "
                                                                "be saved: close it.");
}

/* It looks like a file in the root folder. */
static bool is_message_queue(const struct descriptor *descriptor, const char *link)
{
    uint64_t attributes[8];
    return !text_find(link + 1, "/") && RAW(SYS_mq_getsetattr, descriptor->fd, 0, attributes) == 0;
}

bool descriptor_classify(struct descriptor *descriptor, const char *link, const char *info)
{
    if (is_pidfd(link))
        return pidfd_save(descriptor, info);
    if (S_ISREG(descriptor->mode))
        is_inherited(descriptor); /* for a restart that may not open it */
    descriptor->type = DESCRIPTOR_FILE;
    if (is_of_process(link) && (ARENA->in_group || (ARENA->asked.flags & PREPARE_DOOR) ||
                                !leads_to(link, descriptor->device, descriptor->inode)))
        return is_in_cut() && process_file_save(descriptor, link);
    if (S_ISDIR(descriptor->mode) && text_ends(link, " (deleted)") &&
        (descriptor->values[0] = removed_levels(descriptor->fd, &descriptor->path)) != 0) {
        descriptor->type = DESCRIPTOR_REMOVED_FOLDER;
        return true;
    }
    if ((descriptor->flags & O_PATH) || S_ISDIR(descriptor->mode) || is_of_process(link))
        return is_there(descriptor, link);
    if (S_ISREG(descriptor->mode) && is_message_queue(descriptor, link)) {
        descriptor->type = DESCRIPTOR_QUEUE;
        return is_in_cut();
    }
    if (S_ISREG(descriptor->mode))
        return link[0] == '/' || unsupported(descriptor, link); /* a namespace, a process */
    if (S_ISCHR(descriptor->mode))
        return character_classify(descriptor, link);
    if (S_ISFIFO(descriptor->mode)) {
        descriptor->type = DESCRIPTOR_LOST_PIPE; /* until its other end is found */
        if (link[0] == '/' && !leads_to(link, descriptor->device, descriptor->inode))
            descriptor->path = 0; /* it has lost its name, and is like any pipe now */
        return is_inherited(descriptor) || pipe_save(descriptor);
    }
    if (S_ISSOCK(descriptor->mode))
        return is_inherited(descriptor) || socket_save(descriptor, info);
    if (text_starts(link, "anon_inode:"))
        return classify_anonymous(descriptor, link, info);
    return unsupported(descriptor, link);
}

bool descriptor_group(struct descriptor *first, uint64_t count)
{
    if (first->type == DESCRIPTOR_QUEUE)
        return queue_save(first);
    if (!S_ISFIFO(first->mode) || first->type == DESCRIPTOR_INHERITED)
        return true;
    bool reads = false, writes = false, named = string_at(first->path)[0] == '/';
    for (uint64_t i = 0; i < count; i++) {
        reads |= (first[i].flags & O_ACCMODE) != O_WRONLY;
        writes |= (first[i].flags & O_ACCMODE) != O_RDONLY;
    }
    for (uint64_t i = 0; i < count && (named || ARENA->in_group || (reads && writes)); i++)
        first[i].type = DESCRIPTOR_PIPE;
    return first->type == DESCRIPTOR_PIPE || !(ARENA->asked.flags & PREPARE_DOOR) || is_in_cut();
}
