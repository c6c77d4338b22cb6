/* Names that are given, taken and moved: what they led to at the last checkpoint is kept before. */
#define _GNU_SOURCE
#define FILE_HOOKS
#include "real.h"
#include "keep.h"
#include "keep_metadata.h"
#include "links.h"
#include "outside.h"
#include "udp_peers.h"
#include "renames.h"
#include "names.h"

#include <stddef.h>
#include <string.h>
#include <sys/un.h>

/* Begins a change, keeps, makes the real call, and ends the change: what was kept for one that failed may be wrong. */
#define CHANGING(keeps, call) \
    struct change change = change_begin(); \
    if (change.is_held) { \
        keeps; \
    } \
    int result = real()->call; \
    if (result < 0 && change.noted) \
        change_failed(&change); \
    change_end(&change); \
    return result

HOOK int unlink(const char *path)
{
    CHANGING(keep_name(&change, AT_FDCWD, path, NAME_TAKEN), unlink(path));
}

HOOK int unlinkat(int folder, const char *path, int flags)
{
    CHANGING(keep_name(&change, folder, path, NAME_TAKEN), unlinkat(folder, path, flags));
}

HOOK int remove(const char *path)
{
    CHANGING(keep_name(&change, AT_FDCWD, path, NAME_TAKEN), remove(path));
}

HOOK int rmdir(const char *path)
{
    CHANGING(keep_name(&change, AT_FDCWD, path, NAME_TAKEN), rmdir(path));
}

/* Two names: where each is, and whether both lead to something afterwards. */
#define RENAMING(from_folder, from, to_folder, to, exchanges, call) \
    CHANGING(keep_renamed(&change, (struct name){from_folder, from}, (struct name){to_folder, to}, exchanges), call)

HOOK int rename(const char *from, const char *to)
{
    RENAMING(AT_FDCWD, from, AT_FDCWD, to, false, rename(from, to));
}

HOOK int renameat(int from_folder, const char *from, int to_folder, const char *to)
{
    RENAMING(from_folder, from, to_folder, to, false, renameat(from_folder, from, to_folder, to));
}

HOOK int renameat2(int from_folder, const char *from, int to_folder, const char *to, unsigned flags)
{
    RENAMING(from_folder, from, to_folder, to, flags & RENAME_EXCHANGE,
             renameat2(from_folder, from, to_folder, to, flags));
}

HOOK int link(const char *from, const char *to)
{
    CHANGING(keep_name(&change, AT_FDCWD, to, NAME_GIVEN); links_note(AT_FDCWD, to); keep_linked(AT_FDCWD, from, 0),
             link(from, to));
}

HOOK int linkat(int from_folder, const char *from, int to_folder, const char *to, int flags)
{
    CHANGING(keep_name(&change, to_folder, to, NAME_GIVEN); links_note(to_folder, to);
             keep_linked(from_folder, from, flags),
             linkat(from_folder, from, to_folder, to, flags));
}

HOOK int symlink(const char *target, const char *path)
{
    CHANGING(keep_name(&change, AT_FDCWD, path, NAME_GIVEN), symlink(target, path));
}

HOOK int symlinkat(const char *target, int folder, const char *path)
{
    CHANGING(keep_name(&change, folder, path, NAME_GIVEN), symlinkat(target, folder, path));
}

HOOK int mkfifo(const char *path, mode_t mode)
{
    CHANGING(keep_name(&change, AT_FDCWD, path, NAME_GIVEN); outside_created(path), mkfifo(path, mode));
}

HOOK int mkfifoat(int folder, const char *path, mode_t mode)
{
    CHANGING(keep_name(&change, folder, path, NAME_GIVEN); outside_created(path), mkfifoat(folder, path, mode));
}

HOOK int mknodat(int folder, const char *path, mode_t mode, dev_t device)
{
    CHANGING(keep_name(&change, folder, path, NAME_GIVEN); outside_created(path), mknodat(folder, path, mode, device));
}

HOOK int mknod(const char *path, mode_t mode, dev_t device)
{
    return mknodat(AT_FDCWD, path, mode, device);
}

/* What is made in a new folder goes with it. */
static int made(struct change *change, int folder, const char *path, int result)
{
    if (change->is_held && result == 0)
        keep_made(folder, path);
    change_end(change);
    return result;
}

HOOK int mkdirat(int folder, const char *path, mode_t mode)
{
    struct change change = change_begin();
    if (change.is_held)
        keep_name(&change, folder, path, NAME_GIVEN);
    return made(&change, folder, path, real()->mkdirat(folder, path, mode));
}

HOOK int mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}

HOOK char *mkdtemp(char *path)
{
    struct change change = change_begin();
    char *name = real()->mkdtemp(path);
    if (change.is_held && name)
        keep_name(&change, AT_FDCWD, path, NAME_MADE);
    made(&change, AT_FDCWD, path, name ? 0 : -1);
    return name;
}

/* A socket of the local kind makes a file, and another one cannot be bound while that is there. */
HOOK int bind(int descriptor, const struct sockaddr *address, socklen_t octets)
{
    char path[sizeof((struct sockaddr_un *)0)->sun_path + 1] = "";
    size_t before = offsetof(struct sockaddr_un, sun_path);
    if (address && octets > before && octets <= sizeof(struct sockaddr_un) && address->sa_family == AF_UNIX)
        memcpy(path, (const char *)address + before, octets - before);
    if (!*path) { /* another kind, or a name outside the file system */
        int result = real()->bind(descriptor, address, octets);
        udp_bound(descriptor);
        return result;
    }
    struct change change = change_begin();
    if (change.is_held) {
        keep_name(&change, AT_FDCWD, path, NAME_GIVEN);
        outside_created(path);
    }
    int result = real()->bind(descriptor, address, octets);
    if (result < 0 && change.noted)
        change_failed(&change);
    if (result == 0 && *path != '/')
        bound_from_here(descriptor); /* the program may go elsewhere */
    change_end(&change);
    return result;
}
