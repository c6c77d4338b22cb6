/*
 * The group's System V objects. A restart makes them in an IPC namespace of its own, where their ids are free. What
 * shared memory holds is saved as pages of process 1.
 */
#ifndef CCR_JACKET_SYSV_H
#define CCR_JACKET_SYSV_H

#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include "sysv_objects.h"

#define SECTION_SYSV SECTION_GUARDS /* in the head of process 1 */

struct saved_sysv {
    struct sysv_object object;
    union {
        struct ipc_perm rights;
        struct shmid_ds memory;
        struct semid_ds semaphores;
        struct msqid_ds queue;
    };
    uint64_t at; /* memory: its address. Else in SECTION_CHANNELS: the values, or the messages */
    uint64_t undos_at, undo_count; /* semaphores: struct undo, there too */
};

/* Its text follows, filled up to 8 octets. */
struct saved_message {
    uint64_t length;
    int64_t type;
};

static inline const char *next_id_file(enum sysv_kind kind)
{
    return kind == SYSV_MEMORY ? "/proc/sys/kernel/shm_next_id"
         : kind == SYSV_QUEUE ? "/proc/sys/kernel/msg_next_id" : "/proc/sys/kernel/sem_next_id";
}

/* After the tree. Memory stays attached from SYSV_BASE on. */
bool sysv_save(void);

/* Before any descriptor is made; before the processes are; in each of them; when they have attached their memory. */
void sysv_enter(void);
void sysv_make(void);
void sysv_take_undos(uint32_t pid);
void sysv_finish(void);

#endif
