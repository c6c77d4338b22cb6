/* Writes to code at a restart, also where no memory may be writable and executable at once. */
#ifndef CCR_JACKET_CODE_H
#define CCR_JACKET_CODE_H

#include <stdint.h>

/* Writes to a private mapping, whatever its protection is. A failure ends the restart. */
void code_write(uint64_t address, const void *bytes, uint64_t length);

#endif
