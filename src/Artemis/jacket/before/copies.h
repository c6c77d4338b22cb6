/* Saves a file's content for an undo record. */
#ifndef CCR_JACKET_COPIES_H
#define CCR_JACKET_COPIES_H

#include <stdbool.h>

/* As copy_apart, but it reuses the last copy of a large file that has not changed since. */
bool copies_keep(void);

#endif
