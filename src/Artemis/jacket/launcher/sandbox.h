/* The sandbox of a trial restore: see docs/artemis/service.md. */
#ifndef CCR_JACKET_SANDBOX_H
#define CCR_JACKET_SANDBOX_H

#include "launcher.h"

/* Returns in a child whose root is the sandbox. The caller kills all processes there when standard input ends. */
void enter_sandbox(struct options *options);

/* Enters a network namespace that leads nowhere, and in which a socket can be bound where it could be outside. */
void enter_sandbox_network(void);

#endif
