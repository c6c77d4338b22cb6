/*
 * Whether this process has a jacket, and what it is told of that by the hooks. All of these may be called at any time,
 * from any thread and from signal handlers, also when the jacket is off.
 */
#ifndef CCR_JACKET_PRESENCE_H
#define CCR_JACKET_PRESENCE_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

/* Changes whenever the jacket's signal was handled and after each restart: an EINTR between two values is ours. */
uint64_t jacket_generation(void);

/* Whether this process has a jacket that works: the one that was launched was not refused. */
bool jacket_is_on(void);

/* Whether this descriptor is the jacket's: the program must neither close, copy over nor inherit it. */
bool jacket_owns_fd(int fd);

/* The highest of them, or 0. Only while the jacket is on. */
int jacket_highest_fd(void);

/* Whether this is the process that was launched. A child of vfork runs in its memory, and is not. */
bool jacket_is_first(void);

/* In the child, after fork: gives up the parent's slab, descriptors and connection. It connects at its first cut. */
void jacket_in_child(void);

/* Blocks or frees JACKET_SIGNAL in this thread: SIG_BLOCK, SIG_UNBLOCK. */
void mask_own_signal(int how);

/* Before exec: tells the server that another program follows under the same process id. */
void jacket_before_exec(void);

/* An exec that was announced has failed: the connection is made again. errno is not touched. */
void jacket_exec_failed(void);

#endif
