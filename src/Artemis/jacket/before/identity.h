/*
 * A restored file has another device, inode, change time and birth time. The program must keep seeing the old ones:
 * SQLite, for one, finds a file's locks by its inode. Each restart writes a table (IdentityTable.cs) that all processes
 * map. It does not change until the next restart. The jacket itself always works with the kernel's values.
 */
#ifndef CCR_JACKET_IDENTITY_H
#define CCR_JACKET_IDENTITY_H

#include <dirent.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

void identity_map(void);
/* Whether there is a table to map. */
bool identity_has_table(void);

/* Differs for each table, and is 0 without one. If it changes during a call, the result may be of another machine. */
uint64_t identity_epoch(void);

static inline bool identity_is_needed(void)
{
    return identity_epoch() != 0;
}

/* These translate a result of the kernel in place. */
void identity_stat(struct stat *file);
void identity_statx(struct statx *file);
void identity_entry(int directory, struct dirent64 *entry);
void identity_entries(int directory, void *entries, long bytes);

/* Makes one of the stat calls or getdents64, and translates the result. */
long identity_syscall(long number, long a, long b, long c, long d, long e);

#endif
