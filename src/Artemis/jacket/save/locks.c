/* File locks, from the "lock:" lines of fdinfo; and what epoll and inotify watch. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/kcmp.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"
#include "watched.h"

static void skip_word(const char **at)
{
    while (**at && **at != ' ' && **at != '\t' && **at != '\n')
        (*at)++;
    skip_spaces(at);
}

/* "lock:  1: POSIX  ADVISORY  WRITE 1234 fe:00:5678 0 EOF" */
static bool lock_save(const struct descriptor *descriptor, const char *at)
{
    skip_word(&at);
    skip_word(&at);
    struct saved_lock *lock = table_add(SECTION_LOCKS, sizeof *lock);
    if (!lock)
        return false;
    lock->fd = (int32_t)descriptor->fd;
    lock->kind = text_starts(at, "POSIX") ? LOCK_POSIX : text_starts(at, "OFDLCK") ? LOCK_OPEN_FILE
               : text_starts(at, "FLOCK") ? LOCK_WHOLE_FILE : 0;
    if (!lock->kind)
        return fail_number(FAILURE_UNSUPPORTED, "The program holds a lease on descriptor ", blame(descriptor->fd),
                           ", which cannot be saved.");
    skip_word(&at);
    skip_word(&at);
    lock->exclusive = text_starts(at, "WRITE");
    skip_word(&at);
    const char *owner = at;
    bool is_own = read_number(&owner, 10) == ARENA_OWNER;
    if (lock->kind == LOCK_WHOLE_FILE && ARENA->in_group && ARENA_OWNER != 1 && !is_own)
        table(SECTION_LOCKS)->used -= sizeof *lock; /* process 1 restores it, and its owner takes it over */
    skip_word(&at); /* process */
    skip_word(&at); /* file */
    lock->start = read_number(&at, 10);
    skip_spaces(&at);
    lock->length = text_starts(at, "EOF") ? 0 : read_number(&at, 10) + 1 - lock->start;
    return true;
}

bool locks_save(const struct descriptor *descriptor, const char *info)
{
    const char *at = info;
    while ((at = text_find(at, "lock:")) != 0) {
        if (!lock_save(descriptor, at))
            return false;
        at += 5;
    }
    return true;
}

/* "tfd:  5 events:  19 data:  5  pos:0 ino:..." */
bool epoll_save(const struct descriptor *descriptor, const char *info)
{
    const char *at = info;
    while ((at = text_find(at, "tfd:")) != 0) {
        struct watch *watch = table_add(SECTION_WATCHES, sizeof *watch);
        if (!watch)
            return false;
        watch->fd = (int32_t)descriptor->fd;
        watch->target = (int32_t)read_field(at, "tfd:", 10, 0);
        watch->events = (uint32_t)read_field(at, "events:", 16, 0);
        watch->data = read_field(at, "data:", 16, 0);
        watch->inode = read_field(at, "ino:", 16, 0);
        watch->through = -1;
        at += 4;
    }
    return true;
}

/* "inotify wd:1 ino:3b7 sdev:fe00000 mask:fce ..." with the kernel's own packing of a device's numbers. */
bool inotify_save(const struct descriptor *descriptor, const char *info)
{
    const char *at = info;
    int waiting = 0;
    if (RAW(SYS_ioctl, descriptor->fd, FIONREAD, &waiting) == 0 && waiting > 0)
        return fail_number(FAILURE_PASSING, "The inotify descriptor ", blame(descriptor->fd),
                           " has unread events, which cannot be saved. No checkpoint is possible until the "
                           "program has read them.");
    while ((at = text_find(at, "inotify wd:")) != 0) {
        struct watch *watch = table_add(SECTION_WATCHES, sizeof *watch);
        if (!watch)
            return false;
        watch->fd = (int32_t)descriptor->fd;
        watch->target = (int32_t)read_field(at, "wd:", 16, 0);
        watch->data = read_field(at, "ino:", 16, 0);
        uint64_t device = read_field(at, "sdev:", 16, 0), major = device >> 20, minor = device & 0xfffff;
        watch->device = (minor & 0xff) | (major << 8) | ((minor & ~0xffull) << 12);
        watch->events = (uint32_t)read_field(at, "mask:", 16, 0);
        const char *handle = at;
        while (*handle && *handle != '\n' && !text_starts(handle, "f_handle:"))
            handle++;
        if (*handle == 'f')
            watched_identify(handle + 9, &watch->device, &watch->data);
        watch->path = UINT32_MAX;
        watch->through = -1;
        at += 11;
    }
    return true;
}

/*
 * Whether a descriptor is the open file that epoll watches by the number of the watch. There may be several of that
 * number: the kernel counts them in the order in which it shows them.
 */
static bool is_watched(const struct watch *watch, int64_t fd)
{
    struct kcmp_epoll_slot slot = {.efd = (uint32_t)watch->fd, .tfd = (uint32_t)watch->target};
    const struct watch *first = TABLE_AT(SECTION_WATCHES, struct watch);
    for (const struct watch *earlier = watch; earlier > first && earlier[-1].fd == watch->fd; earlier--)
        slot.toff += earlier[-1].target == watch->target;
    long pid = RAW(SYS_getpid);
    return RAW(SYS_kcmp, pid, pid, KCMP_EPOLL_TFD, fd, &slot) == 0;
}

/*
 * epoll watches an open file, and remembers the number by which it was told: that may have been closed since, or lead
 * to another file. Only where the inode differs, or many open files have the same, is the kernel asked.
 */
static bool epoll_resolve(struct watch *watch)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint64_t count = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor);
    const uint32_t *places = TABLE_AT(SCRATCH_SORT, uint32_t);
    uint64_t known = TABLE_COUNT_OF(SCRATCH_SORT, uint32_t);
    uint32_t place = (uint64_t)watch->target < known ? places[watch->target] : 0;
    bool is_same = place && (!watch->inode || all[place - 1].inode == watch->inode);
    bool is_alone = is_same && !text_starts(string_at(all[place - 1].path), "anon_inode:") &&
                    (place == count || all[place].inode != watch->inode) &&
                    (place < 2 || all[place - 2].inode != watch->inode);
    if (is_alone || (is_same && is_watched(watch, watch->target)))
        return true;
    for (uint64_t i = 0; i < count; i++)
        if ((!watch->inode || all[i].inode == watch->inode) && is_watched(watch, all[i].fd)) {
            watch->through = all[i].fd;
            return true;
        }
    return fail_number(FAILURE_UNSUPPORTED, "The epoll descriptor ", blame(watch->fd),
                       " watches an open file that the program has no number for any more, which cannot be saved.");
}

/* 1 + the place of each descriptor among all, by its number. */
static bool find_places(void)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint64_t count = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor);
    int64_t highest = 0;
    for (uint64_t i = 0; i < count; i++)
        if (all[i].fd > highest)
            highest = all[i].fd;
    table_clear(SCRATCH_SORT);
    uint32_t *places = table_add(SCRATCH_SORT, ((uint64_t)highest + 2) / 2 * 2 * sizeof *places);
    for (uint64_t i = 0; places && i < count; i++)
        places[all[i].fd] = (uint32_t)i + 1;
    return places != 0;
}

/* The kernel tells the inode that inotify watches, not its name: the program has it open, or a hook has seen it. */
static bool inotify_resolve(struct watch *watch)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t k = 0; k < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); k++)
        if (all[k].inode == watch->data && all[k].device == watch->device) {
            bool has_name = leads_to(string_at(all[k].path), all[k].device, all[k].inode);
            watch->path = has_name ? all[k].path : 0;
            watch->through = has_name ? -1 : all[k].fd;
            return true;
        }
    bool is_there;
    watch->path = watched_name(watch->device, watch->data, &is_there);
    if (is_there)
        return true;
    if (!watch->path)
        return fail_number(FAILURE_UNSUPPORTED, "The inotify descriptor ", blame(watch->fd),
                           " has a watch that was added without the C library, so its path is unknown.");
    blame(watch->fd);
    return fail_with(FAILURE_UNSUPPORTED, "The program watches a file that was deleted or moved far away, with "
                     "inotify. Its path was ", string_at(watch->path), ". Move it back.");
}

/* A restart has another descriptor in its place when it tells epoll what to watch. */
static bool watches_no_process(const struct watch *watch)
{
    const uint32_t *places = TABLE_AT(SCRATCH_SORT, uint32_t);
    const struct descriptor *watched = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor) +
                                       places[watch->through < 0 ? watch->target : watch->through] - 1;
    if (watched->type != DESCRIPTOR_OF_PROCESS || is_pidfd(string_at(watched->path)))
        return true;
    blame(watch->fd);
    return fail_with(FAILURE_UNSUPPORTED, "The program watches ", string_at(watched->path),
                     " by epoll, which cannot be saved.");
}

bool watches_resolve(void)
{
    struct watch *watches = TABLE_AT(SECTION_WATCHES, struct watch);
    uint64_t count = TABLE_COUNT_OF(SECTION_WATCHES, struct watch);
    if (count && !find_places())
        return false;
    for (uint64_t i = 0; i < count; i++)
        if (!(watches[i].path == UINT32_MAX ? inotify_resolve(&watches[i])
                                            : epoll_resolve(&watches[i]) && watches_no_process(&watches[i])))
            return false;
    return true;
}
