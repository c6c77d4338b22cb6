/* Which System V objects are the group's: the kernel lists those of the whole machine. */
#ifndef CCR_JACKET_SYSV_OBJECTS_H
#define CCR_JACKET_SYSV_OBJECTS_H

#include "common.h"

/* shmctl, semctl or msgctl. */
long sysv_control(const struct sysv_object *object, int command, void *with);

struct sysv_object *sysv_find(enum sysv_kind kind, int id);
/* These two under the keeper's lock. */
void sysv_note(enum sysv_kind kind, int id, unsigned use);
void sysv_forget_removed(void);

#endif
