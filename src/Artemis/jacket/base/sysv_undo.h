/* What the kernel will add to semaphores when a process ends (SEM_UNDO). It tells nobody: so hooks count along. */
#ifndef CCR_JACKET_SYSV_UNDO_H
#define CCR_JACKET_SYSV_UNDO_H

#include "common.h"

#define ALL_SEMAPHORES (-1)

/* 0: there is none. */
struct undo *undo_find(uint32_t pid, int id, int number);
/* Under the keeper's lock. 0, and noted: there are too many. */
struct undo *undo_add(uint32_t pid, int id, int number);
/* Its value was set, which ends that for all processes. */
void undo_clear(int id, int number);
/* Its id is a new process's now. */
void undo_forget(uint32_t pid);

/* Around the call and its count: no checkpoint may come between them, yet one must while the call waits. */
void undo_begin(void);
void undo_end(void);
/* In the handler, with what the thread had in RAX. True: it is to return, and undo_end sends the signal again. */
bool undo_puts_off(int64_t result);

#endif
