/* Owners, permissions, times and extended attributes. A backup needs a file even if only these have changed. */
#define _GNU_SOURCE
#define FILE_HOOKS
#include "real.h"
#include "keep.h"

#define SETTING(call, descriptor, path, flags) \
    struct change change = change_begin(); \
    int result = real()->call; \
    if (result == 0 && change.is_held) \
        keep_metadata(descriptor, path, flags); \
    change_end(&change); \
    return result

HOOK int chown(const char *path, uid_t user, gid_t group)
{
    SETTING(chown(path, user, group), AT_FDCWD, path, 0);
}

HOOK int lchown(const char *path, uid_t user, gid_t group)
{
    SETTING(lchown(path, user, group), AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

HOOK int fchown(int fd, uid_t user, gid_t group)
{
    SETTING(fchown(fd, user, group), fd, NULL, 0);
}

HOOK int fchownat(int directory, const char *path, uid_t user, gid_t group, int flags)
{
    SETTING(fchownat(directory, path, user, group, flags), directory, path, flags);
}

HOOK int chmod(const char *path, mode_t mode)
{
    SETTING(chmod(path, mode), AT_FDCWD, path, 0);
}

HOOK int lchmod(const char *path, mode_t mode)
{
    SETTING(lchmod(path, mode), AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

HOOK int fchmod(int fd, mode_t mode)
{
    SETTING(fchmod(fd, mode), fd, NULL, 0);
}

HOOK int fchmodat(int directory, const char *path, mode_t mode, int flags)
{
    SETTING(fchmodat(directory, path, mode, flags), directory, path, flags);
}

HOOK int utime(const char *path, const struct utimbuf *times)
{
    SETTING(utime(path, times), AT_FDCWD, path, 0);
}

HOOK int utimensat(int directory, const char *path, const struct timespec times[2], int flags)
{
    SETTING(utimensat(directory, path, times, flags), directory, path, flags);
}

HOOK int futimens(int fd, const struct timespec times[2])
{
    SETTING(futimens(fd, times), fd, NULL, 0);
}

HOOK int futimesat(int directory, const char *path, const struct timeval times[2])
{
    SETTING(futimesat(directory, path, times), directory, path, 0);
}

HOOK int utimes(const char *path, const struct timeval times[2])
{
    SETTING(utimes(path, times), AT_FDCWD, path, 0);
}

HOOK int lutimes(const char *path, const struct timeval times[2])
{
    SETTING(lutimes(path, times), AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

HOOK int futimes(int fd, const struct timeval times[2])
{
    SETTING(futimes(fd, times), fd, NULL, 0);
}

HOOK int setxattr(const char *path, const char *name, const void *value, size_t size, int flags)
{
    SETTING(setxattr(path, name, value, size, flags), AT_FDCWD, path, 0);
}

HOOK int lsetxattr(const char *path, const char *name, const void *value, size_t size, int flags)
{
    SETTING(lsetxattr(path, name, value, size, flags), AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

HOOK int fsetxattr(int fd, const char *name, const void *value, size_t size, int flags)
{
    SETTING(fsetxattr(fd, name, value, size, flags), fd, NULL, 0);
}

HOOK int removexattr(const char *path, const char *name)
{
    SETTING(removexattr(path, name), AT_FDCWD, path, 0);
}

HOOK int lremovexattr(const char *path, const char *name)
{
    SETTING(lremovexattr(path, name), AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

HOOK int fremovexattr(int fd, const char *name)
{
    SETTING(fremovexattr(fd, name), fd, NULL, 0);
}
