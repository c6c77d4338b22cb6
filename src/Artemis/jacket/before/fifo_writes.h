/*
 * A FIFO's modification time shows a write after the checkpoint, but not who made it. So the group records its own
 * writes, and a restart takes any other for lost input (LostInput.cs).
 */
#ifndef CCR_JACKET_FIFO_WRITES_H
#define CCR_JACKET_FIFO_WRITES_H

#include <stdbool.h>
#include <stdint.h>

/* At the start and after a restart. */
void fifo_writes_begin(void);

/* Before a FIFO is opened for writing. are_seen: whether each write of this process will be announced. */
void fifo_writes_expect(uint64_t inode, bool are_seen);

/* Before a write to any pipe, once KEEPER->writes_fifos is set. */
void fifo_writes_note(int descriptor, uint64_t inode);

#endif
