/*
 * System V memory, semaphores and queues belong to no process: only these calls tell which of them are the group's.
 * The waits here are never gone on with by the kernel either.
 */
#define _GNU_SOURCE
#include "real.h"
#include "generated_code.h"
#include "change.h"
#include "keeper.h"
#include "syscalls.h"
#include "sysv_objects.h"
#include "sysv_undo.h"

#include <stdarg.h>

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
    generated_code_before_call(SYS_shmat, id, (long)address, flags, 0);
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

static void count_undo(int id, const struct sembuf *operation)
{
    struct undo *undo = undo_find(ARENA_OWNER, id, operation->sem_num);
    if (!undo) {
        struct change change = change_begin();
        keeper_lock();
        undo = undo_add(ARENA_OWNER, id, operation->sem_num);
        keeper_unlock();
        change_end(&change);
    }
    if (undo)
        __atomic_fetch_sub(&undo->amount, operation->sem_op, __ATOMIC_SEQ_CST);
}

static int operate(int id, struct sembuf *operations, size_t count, const struct timespec *timeout)
{
    bool is_undone = false;
    for (size_t i = 0; i < count; i++)
        is_undone |= (operations[i].sem_flg & SEM_UNDO) != 0;
    if (!is_undone || !jacket_is_on())
        return real()->semtimedop(id, operations, count, timeout);
    undo_begin();
    long result = RAW(SYS_semtimedop, id, operations, count, timeout);
    for (size_t i = 0; result == 0 && i < count; i++)
        if (operations[i].sem_flg & SEM_UNDO)
            count_undo(id, &operations[i]);
    undo_end();
    if (result < 0)
        errno = (int)-result;
    return result < 0 ? -1 : 0;
}

HOOK int semtimedop(int id, struct sembuf *operations, size_t count, const struct timespec *timeout)
{
    note_use(SYSV_SEMAPHORES, id, 0);
    struct watch watch = watch_begin();
    struct deadline deadline = deadline_in(timeout);
    int result = operate(id, operations, count, timeout);
    while (again(&watch, result)) {
        struct timespec left = deadline.limited ? time_left(&deadline) : (struct timespec){0};
        result = operate(id, operations, count, deadline.limited ? &left : NULL);
    }
    return result;
}

HOOK int semctl(int id, int number, int command, ...)
{
    va_list arguments;
    va_start(arguments, command);
    void *argument = va_arg(arguments, void *);
    va_end(arguments);
    struct change change = command == SETVAL || command == SETALL ? change_begin() : (struct change){0};
    int result = real()->semctl(id, number, command, argument);
    if (result == 0 && change.is_held)
        undo_clear(id, command == SETALL ? ALL_SEMAPHORES : number);
    change_end(&change);
    return result;
}

HOOK int semop(int id, struct sembuf *operations, size_t count)
{
    return semtimedop(id, operations, count, NULL);
}
