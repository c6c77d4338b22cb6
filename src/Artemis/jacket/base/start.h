/* How this process's program was executed: SECTION_START. */
#ifndef CCR_JACKET_START_H
#define CCR_JACKET_START_H

#include <stdbool.h>
#include <sys/prctl.h>

/* Before the program runs: many write a title over their arguments and environment. */
void start_note(char **arguments, char **environment);
/* Whether a restart could execute it the same way. */
bool start_may_be_saved(void);
/* Takes the plan's, and tells the kernel which program this is, for ps, debuggers and /proc/self/exe. */
void start_restore(void);
/* Where the kernel has this process's code, data, heap, arguments and environment. */
struct prctl_mm_map start_memory_layout(void);

#endif
