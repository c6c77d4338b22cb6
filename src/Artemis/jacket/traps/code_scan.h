/*
 * Searches machine code for a system call that may change a file, connect a socket or execute a program. A call counts
 * unless its number is a harmless constant, or it opens a file with constant flags for reading. It also searches for
 * a call that may make a shared mapping of a file, and for one that may write to an open file.
 */
#ifndef CCR_JACKET_CODE_SCAN_H
#define CCR_JACKET_CODE_SCAN_H

#include <stdint.h>

enum { MAY_WRITE = 1, MAY_MAP = 2, MAY_OVERWRITE = 4, ALL_EFFECTS = MAY_WRITE | MAY_MAP | MAY_OVERWRITE };

/* unwind_table: the object's PT_GNU_EH_FRAME segment, which tells where functions begin. It may be null. */
unsigned code_effects(const uint8_t *code, const uint8_t *end, const int32_t *unwind_table);

#endif
