#define _GNU_SOURCE
#include "sysv_objects.h"
#include <sys/msg.h>
#include "syscalls.h"

long sysv_control(const struct sysv_object *object, int command, void *with)
{
    if (object->kind == SYSV_SEMAPHORES)
        return RAW(SYS_semctl, object->id, 0, command, with);
    return RAW(object->kind == SYSV_MEMORY ? SYS_shmctl : SYS_msgctl, object->id, command, with);
}

struct sysv_object *sysv_find(enum sysv_kind kind, int id)
{
    for (uint32_t i = 0; i < COMMON->sysv_count; i++)
        if (COMMON->sysv[i].id == id && COMMON->sysv[i].kind == kind)
            return &COMMON->sysv[i];
    return 0;
}

void sysv_forget_removed(void)
{
    struct msqid_ds largest;
    for (uint32_t i = COMMON->sysv_count; i-- > 0;)
        if (sysv_control(&COMMON->sysv[i], IPC_STAT, &largest) == -EINVAL)
            COMMON->sysv[i] = COMMON->sysv[--COMMON->sysv_count];
}

void sysv_note(enum sysv_kind kind, int id, unsigned use)
{
    struct sysv_object *known = sysv_find(kind, id);
    if (!known && COMMON->sysv_count == SYSV_MOST)
        sysv_forget_removed();
    if (known)
        known->use |= (uint16_t)use;
    else if (COMMON->sysv_count < SYSV_MOST)
        COMMON->sysv[COMMON->sysv_count++] = (struct sysv_object){kind, (uint16_t)use, id, ARENA_OWNER};
    else
        COMMON->has_more_sysv = 1;
}
