/* Calls on files and names: the counterpart of openings.c, names.c, metadata.c and identities.c in hooks/. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include "call.h"
#include "identity.h"
#include "keep.h"
#include "keep_metadata.h"
#include "links.h"
#include "names.h"
#include "outside.h"
#include "udp_peers.h"
#include "renames.h"
#include "watched.h"
#include "writes.h"

enum { CHANGING_FLAGS = O_ACCMODE | O_CREAT | O_TRUNC };

static struct name path_in(const struct call *call, int index)
{
    return (struct name){AT_FDCWD, (const char *)call->argument[index]};
}

/* A directory's descriptor, followed by a path. */
static struct name path_at(const struct call *call, int index)
{
    return (struct name){(int)call->argument[index], (const char *)call->argument[index + 1]};
}

/* The name that a call opens, creates or removes. */
static struct name target_of(const struct call *call)
{
    switch (call->number) {
    case SYS_openat: case SYS_openat2: case SYS_unlinkat: case SYS_mkdirat: case SYS_mknodat:
        return path_at(call, 0);
    case SYS_symlinkat:
        return path_at(call, 1);
    case SYS_linkat: case SYS_renameat: case SYS_renameat2:
        return path_at(call, 2);
    case SYS_link: case SYS_symlink: case SYS_rename:
        return path_in(call, 1);
    default:
        return path_in(call, 0);
    }
}

static int open_flags_of(const struct call *call)
{
    switch (call->number) {
    case SYS_open:
        return (int)call->argument[1];
    case SYS_openat:
        return (int)call->argument[2];
    case SYS_openat2:
        return call->argument[2] ? *(const int *)call->argument[2] : 0;
    default:
        return O_WRONLY | O_TRUNC | (call->number == SYS_creat ? O_CREAT : 0);
    }
}

static long finish(struct change *change, long result)
{
    if (result < 0 && change->noted)
        change_failed(change);
    change_end(change);
    return result;
}

static long open_file(struct call *call)
{
    struct name name = target_of(call);
    int flags = open_flags_of(call);
    if (!(flags & CHANGING_FLAGS) || (flags & O_PATH))
        return perform(call);
    struct change change = change_begin();
    if (change.is_held && !keep_opened(&change, name.folder, name.path, flags))
        change_end(&change); /* a named pipe may wait for its other end */
    long result = perform(call);
    if (change.makes_file && result >= 0)
        keep_made((int)result, "");
    return finish(&change, result);
}

static long truncate_file(struct call *call)
{
    struct change change = change_begin();
    if (change.is_held)
        keep_cut((int)call->argument[0]);
    writes_bypassed((int)call->argument[0]);
    return finish(&change, perform(call));
}

static long change_name(const struct call *call, struct name name, enum name_change what)
{
    struct change change = change_begin();
    if (!change.is_held)
        return perform(call);
    keep_name(&change, name.folder, name.path, what);
    if (call->number == SYS_link || call->number == SYS_linkat) {
        struct name source = call->number == SYS_link ? path_in(call, 0) : path_at(call, 0);
        links_note(name.folder, name.path);
        keep_linked(source.folder, source.path, call->number == SYS_link ? 0 : (int)call->argument[4]);
    }
    if (call->number == SYS_bind || call->number == SYS_mknod || call->number == SYS_mknodat)
        outside_created(name.path);
    long result = perform(call);
    if (result == 0 && (call->number == SYS_mkdir || call->number == SYS_mkdirat))
        keep_made(name.folder, name.path);
    if (result == 0 && call->number == SYS_bind && *name.path != '/')
        bound_from_here((int)call->argument[0]);
    return finish(&change, result);
}

static long remove_name(struct call *call)
{
    return change_name(call, target_of(call), NAME_TAKEN);
}

static long create_name(struct call *call)
{
    return change_name(call, target_of(call), NAME_GIVEN);
}

static long move_name(struct call *call)
{
    struct change change = change_begin();
    if (change.is_held)
        keep_renamed(&change, call->number == SYS_rename ? path_in(call, 0) : path_at(call, 0), target_of(call),
                     call->number == SYS_renameat2 && (call->argument[4] & RENAME_EXCHANGE));
    return finish(&change, perform(call));
}

static long bind_socket(struct call *call)
{
    const struct sockaddr_un *address = (const struct sockaddr_un *)call->argument[1];
    char path[sizeof address->sun_path + 1] = "";
    size_t length = (socklen_t)call->argument[2] - sizeof address->sun_family;
    if (address && length < sizeof path && address->sun_family == AF_UNIX)
        copy_octets(path, address->sun_path, length);
    long result = *path ? change_name(call, (struct name){AT_FDCWD, path}, NAME_GIVEN) : perform(call);
    udp_bound((int)call->argument[0]);
    return result;
}

static enum metadata_aspect aspect_of(const struct call *call)
{
    switch (call->number) {
    case SYS_chmod: case SYS_fchmod: case SYS_fchmodat: case SYS_fchmodat2:
        return METADATA_RIGHTS;
    case SYS_chown: case SYS_lchown: case SYS_fchown: case SYS_fchownat:
        return METADATA_OWNER;
    case SYS_utime: case SYS_utimes: case SYS_futimesat: case SYS_utimensat:
        return METADATA_TIMES;
    default:
        return METADATA_ATTRIBUTE;
    }
}

static struct metadata_call metadata_call_of(const struct call *call)
{
    const long *a = call->argument;
    const char *first = (const char *)a[0], *second = (const char *)a[1];
    enum metadata_aspect aspect = aspect_of(call);
    switch (call->number) {
    case SYS_fchmod: case SYS_fchown: case SYS_fsetxattr: case SYS_fremovexattr:
        return (struct metadata_call){aspect, (int)a[0], 0, 0, second};
    case SYS_fchmodat: case SYS_futimesat:
        return (struct metadata_call){aspect, (int)a[0], second, 0, 0};
    case SYS_fchmodat2: case SYS_utimensat:
        return (struct metadata_call){aspect, (int)a[0], second, (int)a[3], 0};
    case SYS_fchownat:
        return (struct metadata_call){aspect, (int)a[0], second, (int)a[4], 0};
    case SYS_lchown: case SYS_lsetxattr: case SYS_lremovexattr:
        return (struct metadata_call){aspect, AT_FDCWD, first, AT_SYMLINK_NOFOLLOW, second};
    default:
        return (struct metadata_call){aspect, AT_FDCWD, first, 0, second};
    }
}

static long set_metadata(struct call *call)
{
    struct change change = change_begin();
    struct kept_metadata kept = keep_metadata(&change, metadata_call_of(call));
    long result = perform(call);
    keep_metadata_done(&change, &kept, result == 0);
    return finish(&change, result);
}

static long watch_file(struct call *call)
{
    struct change change = change_begin();
    long result = perform(call);
    if (result >= 0 && change.is_held)
        watched_note((const char *)call->argument[1], (uint32_t)call->argument[2]);
    return finish(&change, result);
}

static long identify(struct call *call)
{
    const long *a = call->argument;
    return identity_syscall(call->number, a[0], a[1], a[2], a[3], a[4]);
}

const struct rule file_rules[] = {
    TRAP_IF(openat, open_file, IF_ANY_BIT, 2, CHANGING_FLAGS), TRAP_IF(open, open_file, IF_ANY_BIT, 1, CHANGING_FLAGS),
    TRAP(openat2, open_file), TRAP(creat, open_file), TRAP(truncate, open_file), TRAP(ftruncate, truncate_file),
    TRAP(unlink, remove_name), TRAP(unlinkat, remove_name), TRAP(rmdir, remove_name),
    TRAP(rename, move_name), TRAP(renameat, move_name), TRAP(renameat2, move_name),
    TRAP(link, create_name), TRAP(linkat, create_name), TRAP(symlink, create_name), TRAP(symlinkat, create_name),
    TRAP(mkdir, create_name), TRAP(mkdirat, create_name), TRAP(mknod, create_name), TRAP(mknodat, create_name),
    TRAP(chmod, set_metadata), TRAP(fchmod, set_metadata), TRAP(fchmodat, set_metadata), TRAP(fchmodat2, set_metadata),
    TRAP(chown, set_metadata), TRAP(lchown, set_metadata), TRAP(fchown, set_metadata), TRAP(fchownat, set_metadata),
    TRAP(utime, set_metadata), TRAP(utimes, set_metadata), TRAP(futimesat, set_metadata), TRAP(utimensat, set_metadata),
    TRAP(setxattr, set_metadata), TRAP(lsetxattr, set_metadata), TRAP(fsetxattr, set_metadata),
    TRAP(removexattr, set_metadata), TRAP(lremovexattr, set_metadata), TRAP(fremovexattr, set_metadata),
    TRAP(bind, bind_socket), TRAP(inotify_add_watch, watch_file),
    TRAP_IF(stat, identify, IF_FILES_MOVED), TRAP_IF(lstat, identify, IF_FILES_MOVED),
    TRAP_IF(fstat, identify, IF_FILES_MOVED), TRAP_IF(newfstatat, identify, IF_FILES_MOVED),
    TRAP_IF(statx, identify, IF_FILES_MOVED), TRAP_IF(getdents64, identify, IF_FILES_MOVED),
    {0},
};
