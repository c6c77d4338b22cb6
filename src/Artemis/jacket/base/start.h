/* How this process's program was executed: SECTION_START. */
#ifndef CCR_JACKET_START_H
#define CCR_JACKET_START_H

#include <stdbool.h>

/* Before the program runs: many write a title over their arguments and environment. */
void start_note(char **arguments, char **environment);
/* Whether a restart could execute it the same way. */
bool start_may_be_saved(void);
/* Takes the plan's, and tells the kernel where arguments and environment lie, for ps. */
void start_restore(void);

#endif
