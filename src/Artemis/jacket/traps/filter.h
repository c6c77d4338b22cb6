/* The seccomp filter that raises SIGSYS for the calls of an executable. */
#ifndef CCR_JACKET_FILTER_H
#define CCR_JACKET_FILTER_H

enum { FILTER_TAG = 716 }; /* tells this filter from others. The server knows it too: SandboxCheck.cs */

/* A filter survives exec, and a handler does not. Installs the handler if this process has inherited the filter. */
void filter_adopt(void);
/* While the process has one thread. Returns 0 or -errno. */
long filter_install(void);

#endif
