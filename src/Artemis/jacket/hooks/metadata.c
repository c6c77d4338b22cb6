/* Owners, permissions, times and extended attributes. Their old values are kept first. */
#define _GNU_SOURCE
#define FILE_HOOKS
#include "real.h"
#include "keep_metadata.h"

#define SETTING(call, ...) \
    struct change change = change_begin(); \
    struct kept_metadata kept = keep_metadata(&change, (struct metadata_call){__VA_ARGS__}); \
    int result = real()->call; \
    keep_metadata_done(&change, &kept, result == 0); \
    change_end(&change); \
    return result

HOOK int chown(const char *path, uid_t user, gid_t group)
{
    SETTING(chown(path, user, group), METADATA_OWNER, AT_FDCWD, path, 0, NULL);
}

HOOK int lchown(const char *path, uid_t user, gid_t group)
{
    SETTING(lchown(path, user, group), METADATA_OWNER, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, NULL);
}

HOOK int fchown(int fd, uid_t user, gid_t group)
{
    SETTING(fchown(fd, user, group), METADATA_OWNER, fd, NULL, 0, NULL);
}

HOOK int fchownat(int directory, const char *path, uid_t user, gid_t group, int flags)
{
    SETTING(fchownat(directory, path, user, group, flags), METADATA_OWNER, directory, path, flags, NULL);
}

HOOK int chmod(const char *path, mode_t mode)
{
    SETTING(chmod(path, mode), METADATA_RIGHTS, AT_FDCWD, path, 0, NULL);
}

HOOK int lchmod(const char *path, mode_t mode)
{
    SETTING(lchmod(path, mode), METADATA_RIGHTS, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, NULL);
}

HOOK int fchmod(int fd, mode_t mode)
{
    SETTING(fchmod(fd, mode), METADATA_RIGHTS, fd, NULL, 0, NULL);
}

HOOK int fchmodat(int directory, const char *path, mode_t mode, int flags)
{
    SETTING(fchmodat(directory, path, mode, flags), METADATA_RIGHTS, directory, path, flags, NULL);
}

HOOK int utime(const char *path, const struct utimbuf *times)
{
    SETTING(utime(path, times), METADATA_TIMES, AT_FDCWD, path, 0, NULL);
}

HOOK int utimensat(int directory, const char *path, const struct timespec times[2], int flags)
{
    SETTING(utimensat(directory, path, times, flags), METADATA_TIMES, directory, path, flags, NULL);
}

HOOK int futimens(int fd, const struct timespec times[2])
{
    SETTING(futimens(fd, times), METADATA_TIMES, fd, NULL, 0, NULL);
}

HOOK int futimesat(int directory, const char *path, const struct timeval times[2])
{
    SETTING(futimesat(directory, path, times), METADATA_TIMES, directory, path, 0, NULL);
}

HOOK int utimes(const char *path, const struct timeval times[2])
{
    SETTING(utimes(path, times), METADATA_TIMES, AT_FDCWD, path, 0, NULL);
}

HOOK int lutimes(const char *path, const struct timeval times[2])
{
    SETTING(lutimes(path, times), METADATA_TIMES, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, NULL);
}

HOOK int futimes(int fd, const struct timeval times[2])
{
    SETTING(futimes(fd, times), METADATA_TIMES, fd, NULL, 0, NULL);
}

HOOK int setxattr(const char *path, const char *name, const void *value, size_t size, int flags)
{
    SETTING(setxattr(path, name, value, size, flags), METADATA_ATTRIBUTE, AT_FDCWD, path, 0, name);
}

HOOK int lsetxattr(const char *path, const char *name, const void *value, size_t size, int flags)
{
    SETTING(lsetxattr(path, name, value, size, flags), METADATA_ATTRIBUTE, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, name);
}

HOOK int fsetxattr(int fd, const char *name, const void *value, size_t size, int flags)
{
    SETTING(fsetxattr(fd, name, value, size, flags), METADATA_ATTRIBUTE, fd, NULL, 0, name);
}

HOOK int removexattr(const char *path, const char *name)
{
    SETTING(removexattr(path, name), METADATA_ATTRIBUTE, AT_FDCWD, path, 0, name);
}

HOOK int lremovexattr(const char *path, const char *name)
{
    SETTING(lremovexattr(path, name), METADATA_ATTRIBUTE, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, name);
}

HOOK int fremovexattr(int fd, const char *name)
{
    SETTING(fremovexattr(fd, name), METADATA_ATTRIBUTE, fd, NULL, 0, name);
}
