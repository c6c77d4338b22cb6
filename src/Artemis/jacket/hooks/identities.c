/* The functions that report a file's device and inode (before/identity.h). */
#define _GNU_SOURCE
#include "real.h"
#include "identity.h"
#include "syscalls.h"

/* The names with 64 are the same functions on this architecture, but their structures have other names. */
#define ALIAS(name, of) __asm__(".globl " #name "\n.type " #name ", @function\n.set " #name ", " #of)

#define TRANSLATED(call, translate) \
    for (;;) { \
        uint64_t epoch = identity_epoch(); \
        if (real()->call < 0) \
            return -1; \
        translate(file); \
        if (epoch == identity_epoch()) \
            return 0; \
    }

HOOK int stat(const char *path, struct stat *file)
{
    TRANSLATED(stat(path, file), identity_stat)
}

HOOK int lstat(const char *path, struct stat *file)
{
    TRANSLATED(lstat(path, file), identity_stat)
}

HOOK int fstat(int fd, struct stat *file)
{
    TRANSLATED(fstat(fd, file), identity_stat)
}

HOOK int fstatat(int directory, const char *path, struct stat *file, int flags)
{
    TRANSLATED(fstatat(directory, path, file, flags), identity_stat)
}

HOOK int statx(int directory, const char *path, int flags, unsigned mask, struct statx *file)
{
    TRANSLATED(statx(directory, path, flags, mask, file), identity_statx)
}

/* Programs that were built against glibc 2.32 or earlier call these. Some define stat themselves. */

HOOK int __fxstatat(int version, int directory, const char *path, struct stat *file, int flags)
{
    (void)version;
    return (int)syscall(SYS_newfstatat, directory, path, file, flags);
}

HOOK int __xstat(int version, const char *path, struct stat *file)
{
    return __fxstatat(version, AT_FDCWD, path, file, 0);
}

HOOK int __lxstat(int version, const char *path, struct stat *file)
{
    return __fxstatat(version, AT_FDCWD, path, file, AT_SYMLINK_NOFOLLOW);
}

HOOK int __fxstat(int version, int fd, struct stat *file)
{
    (void)version;
    return (int)syscall(SYS_fstat, fd, file);
}

HOOK key_t ftok(const char *path, int project)
{
    struct stat file;
    if (stat(path, &file) < 0)
        return -1;
    return (key_t)((file.st_ino & 0xffff) | (file.st_dev & 0xff) << 16 | ((unsigned)project & 0xff) << 24);
}

HOOK ssize_t getdents64(int directory, void *entries, size_t bytes)
{
    return syscall(SYS_getdents64, directory, entries, bytes < INT32_MAX ? bytes : INT32_MAX);
}

HOOK struct dirent64 *readdir64(DIR *directory)
{
    struct dirent64 *entry = real()->readdir64(directory);
    if (entry && identity_is_needed())
        identity_entry(dirfd(directory), entry);
    return entry;
}

HOOK int readdir64_r(DIR *directory, struct dirent64 *room, struct dirent64 **entry)
{
    int error = real()->readdir64_r(directory, room, entry);
    if (!error && *entry)
        identity_entry(dirfd(directory), *entry);
    return error;
}

typedef int entry_filter(const struct dirent64 *);
typedef int entry_order(const struct dirent64 **, const struct dirent64 **);

HOOK int scandirat64(int from, const char *path, struct dirent64 ***entries, entry_filter *filter, entry_order *order)
{
    int count = real()->scandirat64(from, path, entries, filter, order);
    if (count <= 0 || !identity_is_needed())
        return count;
    long directory = RAW(SYS_openat, from, path, O_PATH | O_CLOEXEC, 0);
    for (int i = 0; i < count; i++)
        identity_entry((int)directory, (*entries)[i]);
    RAW(SYS_close, directory);
    return count;
}

HOOK int scandir64(const char *path, struct dirent64 ***entries, entry_filter *filter, entry_order *order)
{
    return scandirat64(AT_FDCWD, path, entries, filter, order);
}

ALIAS(stat64, stat);
ALIAS(lstat64, lstat);
ALIAS(fstat64, fstat);
ALIAS(fstatat64, fstatat);
ALIAS(__xstat64, __xstat);
ALIAS(__lxstat64, __lxstat);
ALIAS(__fxstat64, __fxstat);
ALIAS(__fxstatat64, __fxstatat);
ALIAS(readdir, readdir64);
ALIAS(readdir_r, readdir64_r);
ALIAS(scandir, scandir64);
ALIAS(scandirat, scandirat64);
