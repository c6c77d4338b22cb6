/*
 * POSIX shared memory and semaphores are files in /dev/shm, which the C library opens and removes past our hooks. Who
 * has made a message queue, and by which name inotify watches, the kernel does not tell.
 */
#define _GNU_SOURCE
#include "real.h"
#include "keep.h"
#include "keeper.h"
#include "made_queues.h"
#include "text.h"
#include "watched.h"

#include <stdarg.h>

enum { NAME_OCTETS = 300, REMOVES = -1 };

/* flags: those of open, or REMOVES. */
static struct change changing(char *path, const char *prefix, const char *name, int flags)
{
    struct writer writer = write_to(path, NAME_OCTETS);
    while (*name == '/')
        name++;
    write_text(&writer, prefix);
    write_text(&writer, name);
    struct change change = change_begin();
    if (change.is_held && flags == REMOVES)
        keep_name(&change, AT_FDCWD, path, NAME_TAKEN);
    else if (change.is_held && (flags & (O_ACCMODE | O_CREAT | O_TRUNC)))
        keep_opened(&change, AT_FDCWD, path, flags);
    return change;
}

#define CHANGING(prefix, flags, call) \
    char path[NAME_OCTETS]; \
    struct change change = changing(path, prefix, name, flags); \
    __auto_type result = real()->call; \
    if (change.makes_file) \
        keep_made(AT_FDCWD, path); \
    change_end(&change); \
    return result

HOOK int shm_open(const char *name, int flags, mode_t mode)
{
    CHANGING("/dev/shm/", flags, shm_open(name, flags, mode));
}

HOOK int shm_unlink(const char *name)
{
    CHANGING("/dev/shm/", REMOVES, shm_unlink(name));
}

HOOK sem_t *sem_open(const char *name, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = va_arg(arguments, mode_t);
    unsigned value = va_arg(arguments, unsigned);
    va_end(arguments);
    CHANGING("/dev/shm/sem.", O_RDWR | (flags & (O_CREAT | O_EXCL)), sem_open(name, flags, mode, value));
}

HOOK int sem_unlink(const char *name)
{
    CHANGING("/dev/shm/sem.", REMOVES, sem_unlink(name));
}

HOOK mqd_t mq_open(const char *name, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = va_arg(arguments, mode_t);
    struct mq_attr *limits = va_arg(arguments, struct mq_attr *);
    va_end(arguments);
    if (!(flags & O_CREAT) || !jacket_is_on())
        return real()->mq_open(name, flags, mode, limits);
    struct change change = change_begin();
    mqd_t queue = real()->mq_open(name, flags | O_EXCL, mode, limits);
    if (queue >= 0) {
        keeper_lock();
        queue_note(queue, name + 1);
        keeper_unlock();
    } else if (errno == EEXIST) {
        queue = real()->mq_open(name, flags, mode, limits);
    }
    change_end(&change);
    return queue;
}

HOOK int inotify_add_watch(int descriptor, const char *path, uint32_t mask)
{
    struct change change = change_begin();
    int number = real()->inotify_add_watch(descriptor, path, mask);
    if (number >= 0 && change.is_held)
        watched_note(path, mask);
    change_end(&change);
    return number;
}
