/*
 * Go and static programs make their system calls without the shared C library, so no hook sees them. In their processes
 * a seccomp filter turns the calls that matter into SIGSYS, and the handler does what the hook would have done.
 * The filter looks only at calls from the executable's own code, so those of the jacket and of libraries pass.
 */
#ifndef CCR_JACKET_TRAPS_H
#define CCR_JACKET_TRAPS_H

#include <signal.h>
#include <stdbool.h>

/* First of all after an exec, also if the jacket stays off. */
void traps_recognize(char **environment);
/* Loads a static program, and installs the filter if one is needed. False: the process runs without the jacket. */
bool traps_begin(char **arguments, char **environment, bool is_child);
/* After the memory map is read: looks after the system calls of all code that the filter does not cover. */
void traps_watch_code(void);
/* For a process that has the filter, or may change its user. */
void traps_require_supervisor(void);
/* At a restart, before the threads are created. */
void traps_restore(void);
/* In the handler of JACKET_SIGNAL: if that has interrupted a trapped wait, the wait will be repeated. */
void traps_hide_interruption(ucontext_t *context);

#endif
