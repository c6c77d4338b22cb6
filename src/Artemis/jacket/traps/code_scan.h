/*
 * Searches machine code for a system call that may change a file, connect a socket or execute a program. A call counts
 * unless its number is a harmless constant, or it opens a file with constant flags for reading.
 */
#ifndef CCR_JACKET_CODE_SCAN_H
#define CCR_JACKET_CODE_SCAN_H

#include <stdbool.h>
#include <stdint.h>

/* unwind_table: the object's PT_GNU_EH_FRAME segment, which tells where functions begin. It may be null. */
bool code_may_write(const uint8_t *code, const uint8_t *end, const int32_t *unwind_table);

#endif
