/* A restart takes the file locks of its plan again, once descriptors and mappings are in place. */
#ifndef CCR_JACKET_RESTORE_LOCKS_H
#define CCR_JACKET_RESTORE_LOCKS_H

void restore_locks(void);

#endif
