/* The seccomp filter, and the handler of the SIGSYS that it raises. */
#ifndef CCR_JACKET_FILTER_H
#define CCR_JACKET_FILTER_H

#include <stdbool.h>
#include <stdint.h>

/* Whether calls from this address are trapped. */
bool filter_covers(uint64_t address);
/* A filter survives exec, and a handler does not. Installs the handler if this process has inherited the filter. */
void filter_adopt(void);
/* While the process has one thread. Returns 0 or -errno. */
long filter_install(void);

/* Makes a call through the handler of its rule. */
struct call;
long filter_dispatch(struct call *call);

#endif
