/* Lets a signal that arrives during a checkpoint interrupt the system call in which the program waits. */
#ifndef CCR_JACKET_INTERRUPTION_H
#define CCR_JACKET_INTERRUPTION_H

#include <ucontext.h>

/*
 * The jacket's handler has SA_RESTART, so the kernel has already set the call up to begin again. A program that acts
 * on signals after EINTR, as Python does, would wait on. Call this last in the handler.
 */
void interruption_pass_on(ucontext_t *context);

#endif
