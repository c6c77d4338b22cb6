/* What the hooks of all calls that write have in common. */
#ifndef CCR_JACKET_FILE_WRITES_H
#define CCR_JACKET_FILE_WRITES_H

#include <stdbool.h>
#include <sys/types.h>
#include "writes.h"

/* As writes_try, with the result and errno of the C library. */
bool write_tracked(struct write_call call, ssize_t *result);

#endif
