/*
 * Tells the write log who could write to a tracked file through a mapping that is not watched. Such a write causes no
 * fanotify event, and another write can hide its effect on the file's times.
 */
#ifndef CCR_JACKET_FILE_ACCESS_H
#define CCR_JACKET_FILE_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

/* After an open. The server takes any other open for that of an outside process. generation: from before the open. */
void file_access_opened(int descriptor, uint64_t generation);

/* After a new shared mapping of this descriptor's file. */
void file_access_mapped(int descriptor);

/* After a fork or a mremap, which may have copied or extended any watched mapping. */
void file_access_remapped(void);

/* From now on, this process may map files without the hooks. */
void file_access_hide_mappings(void);
bool file_access_hides_mappings(void);
/* It may also write without them. */
void file_access_hide_all(void);

/* Before a system call that bypasses the hooks. It reads up to four arguments. */
void file_access_before_call(int number, const long *arguments);

/* At the start, and at each checkpoint: notes the descriptors of a process that hides its mappings. */
void file_access_report(void);

#endif
