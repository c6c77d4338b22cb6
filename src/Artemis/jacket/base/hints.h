/*
 * Performance hints of madvise. Allocators give them all the time, and reading /proc/self/smaps would lengthen every
 * pause. So the latest ones are recorded in the program's memory, and a restart repeats them.
 */
#ifndef CCR_JACKET_HINTS_H
#define CCR_JACKET_HINTS_H

#include <stdint.h>

void hints_note(uint64_t start, uint64_t length, int advice);
/* The range was mapped anew. */
void hints_forget(uint64_t start, uint64_t length);
void hints_repeat(void);

#endif
