/*
 * System V memory, semaphores and queues belong to no process: only these calls tell which of them are the group's.
 * The waits here are never gone on with by the kernel either.
 */
#define _GNU_SOURCE
#include "real.h"
#include "change.h"
#include "keeper.h"
#include "syscalls.h"
#include "sysv_objects.h"

static void note_use(enum sysv_kind kind, int id, unsigned use)
{
    if (id < 0 || !jacket_is_on())
        return;
    const struct sysv_object *known = sysv_find(kind, id);
    if (known && (known->use & use) == use)
        return;
    struct change change = change_begin();
    keeper_lock();
    sysv_note(kind, id, use);
    keeper_unlock();
    change_end(&change);
}

/* No checkpoint comes between the making and the note. */
#define GET(kind, name, ...) \
    struct change change = change_begin(); \
    bool is_new = key == IPC_PRIVATE || ((flags & IPC_CREAT) && RAW(SYS_##name, key, 0, 0) == -ENOENT); \
    int id = real()->name(__VA_ARGS__); \
    note_use(kind, id, (is_new ? SYSV_MADE : 0) | (kind == SYSV_MEMORY && (flags & SHM_HUGETLB) ? SYSV_HUGE : 0)); \
    change_end(&change); \
    return id

HOOK int shmget(key_t key, size_t octets, int flags)
{
    GET(SYSV_MEMORY, shmget, key, octets, flags);
}

HOOK int semget(key_t key, int count, int flags)
{
    GET(SYSV_SEMAPHORES, semget, key, count, flags);
}

HOOK int msgget(key_t key, int flags)
{
    GET(SYSV_QUEUE, msgget, key, flags);
}

HOOK void *shmat(int id, const void *address, int flags)
{
    note_use(SYSV_MEMORY, id, 0);
    return real()->shmat(id, address, flags);
}

HOOK ssize_t msgrcv(int id, void *message, size_t octets, long type, int flags)
{
    note_use(SYSV_QUEUE, id, 0);
    struct watch watch = watch_begin();
    ssize_t result;
    do
        result = real()->msgrcv(id, message, octets, type, flags);
    while (again(&watch, result));
    return result;
}

HOOK int msgsnd(int id, const void *message, size_t octets, int flags)
{
    note_use(SYSV_QUEUE, id, 0);
    struct watch watch = watch_begin();
    int result;
    do
        result = real()->msgsnd(id, message, octets, flags);
    while (again(&watch, result));
    return result;
}

HOOK int semtimedop(int id, struct sembuf *operations, size_t count, const struct timespec *timeout)
{
    for (size_t i = 0; i < count; i++)
        note_use(SYSV_SEMAPHORES, id, operations[i].sem_flg & SEM_UNDO ? SYSV_UNDONE : 0);
    struct watch watch = watch_begin();
    struct deadline deadline = deadline_in(timeout);
    int result = real()->semtimedop(id, operations, count, timeout);
    while (again(&watch, result)) {
        struct timespec left = deadline.limited ? time_left(&deadline) : (struct timespec){0};
        result = real()->semtimedop(id, operations, count, deadline.limited ? &left : NULL);
    }
    return result;
}

HOOK int semop(int id, struct sembuf *operations, size_t count)
{
    return semtimedop(id, operations, count, NULL);
}
